package processes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ZooKeeperJars is the class path of Debian's ZooKeeper. The first jar's manifest names most of its dependencies. The
// others are listed here: a logger, and the last two jars, which are needed for the admin server and for TLS between
// servers.
const ZooKeeperJars = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar:/usr/share/java/servlet-api.jar:/usr/share/java/netty-codec.jar"

// NeedJavaClients is Need for Debian's ZooKeeper client, with TLS, and Curator. It returns their class path.
func NeedJavaClients(t testing.TB) (classPath string) {
	t.Helper()
	NeedProgram(t, "java")
	jars, _ := filepath.Glob("/usr/share/java/netty-*.jar")
	for _, name := range []string{"curator-recipes", "curator-framework", "curator-client", "guava"} {
		jars = append(jars, "/usr/share/java/"+name+".jar")
		_, err := os.Stat(jars[len(jars)-1])
		Need(t, name, err == nil)
	}
	return ZooKeeperJars + ":" + strings.Join(jars, ":")
}

// Compile compiles files in Java, and returns a class path with them and the jars.
func Compile(t testing.TB, jars string, files ...string) (classPath string) {
	t.Helper()
	classes := t.TempDir()
	flags := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-cp", jars, "-d", classes}
	Prepared(t, NeedProgram(t, "javac"), append(flags, files...)...)
	return classes + ":" + jars
}
