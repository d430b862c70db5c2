package config

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func javaFlags(zoocfg string, scripts map[string]string, environment ...string) (all []property, warnings, mistakes Problems) {
	return (&javaEnvironment{zoocfg: zoocfg, read: readerOf(scripts), lookUp: func(name string) (string, bool) {
		for _, line := range environment {
			if value, found := strings.CutPrefix(line, name+"="); found {
				return value, true
			}
		}
		return "", false
	}}).flags()
}

// TestJavaEnv: a setting has the value that a shell would give it, or the file is refused. In a script, @ is the setting.
func TestJavaEnv(t *testing.T) {
	const option = "-Dzookeeper.sessionRequireClientSASLAuth"
	dir := filepath.ToSlash(t.TempDir())
	for _, test := range []struct{ script, value, warning, mistake string }{
		{script: `JVMFLAGS="@=${LOGIN:-false}"`, value: "true"},
		{script: `JVMFLAGS="@=${OTHER:-false}"`, value: "false", warning: `:1: "${OTHER:-false}": settings depend on a variable that is not set`},
		{script: `JVMFLAGS="-Xmx${HEAP:-1g} $JVMFLAGS @=$LOGIN"`, value: "true"},
		{script: "A=' @'\nJVMFLAGS=-ea\nJVMFLAGS+=$A=${LOGIN/x/y}", value: "true"},
		{script: `: ${A:=true}; export "JVMFLAGS=@=$A"`, value: "true", warning: "not set"},
		{script: `JVMFLAGS=@=true; unset JVMFLAGS`},
		{script: `JVMFLAGS=@=true; unset -f JVMFLAGS`, value: "true"},
		{script: `A=true; export A=false JVMFLAGS=@=$A`, value: "true"},
		{script: `readonly A=true; JVMFLAGS=@=$A`, value: "true"},
		{script: `JVMFLAGS=@=true; if [ "$LOGIN" != true ]; then JVMFLAGS=@=false; fi`, value: "true"},
		{script: `if [ -z "$LOGIN" ]; then :; elif [ ! 2 -gt 1 ]; then :; else JVMFLAGS=@=true; fi`, value: "true"},
		{script: `[[ $LOGIN == t* && ! -f /no/such/file ]] && JVMFLAGS=@=true || JVMFLAGS=@=false`, value: "true"},
		{script: `case $LOGIN in no) JVMFLAGS=@=false;; y*|t*) JVMFLAGS=@=true;; *) JVMFLAGS=;; esac`, value: "true"},
		{script: `[ -d "$ZOOCFGDIR" ] && . "$ZOOCFGDIR/more"`, value: "true"},
		{script: "JVMFLAGS=@=true\nreturn\nJVMFLAGS=", value: "true"},
		{script: "JVMFLAGS=@=true\noff() { JVMFLAGS=; }", value: "true"},
		{script: "JVMFLAGS=@=true\n(JVMFLAGS=)\nJVMFLAGS= true", value: "true", warning: "runs no commands"},
		// What cannot be evaluated does no harm if no setting depends on it.
		{script: "M=$(free)\nJVMFLAGS=\"-Xmx$((M / 2))m -Dzookeeper.log.dir=`pwd` @=true\"", value: "true"},
		{script: "JVMFLAGS=@=true\nif java -version | grep 17; then JVMFLAGS=\"$JVMFLAGS -ea\"; fi", value: "true", warning: "runs no commands"},
		{script: "mkdir /log || exit\nfor j in *; do CLASSPATH=$j; done\nJVMFLAGS=@=true", value: "true", warning: "runs no commands"},

		{script: "\nJVMFLAGS=@=$(cat /login)", mistake: `:2: "$(cat /login)": ZooKeeper's settings depend on this`},
		{script: "A=`options`\nJVMFLAGS=\"-ea $A\"", mistake: ":1: \"`options`\""},
		{script: `A=$(x); JVMFLAGS=@=${A:-false}`, mistake: "depend on this"},
		{script: `A=$(x); JVMFLAGS=@=${A##*}`, mistake: "depend on this"},
		{script: `JVMFLAGS=-Djava.security.auth.login.config=$ZOOBINDIR/jaas`, mistake: "$ZOOBINDIR"},
		{script: `if grep -q x /y; then JVMFLAGS=@=true; fi`, mistake: `"grep -q x /y"`},
		{script: `[ "$(hostname)" = a ] || JVMFLAGS=@=true`, mistake: "depend on this"},
		{script: `case $(hostname) in a) JVMFLAGS=@=true;; esac`, mistake: "depend on this"},
		{script: `for a in b; do JVMFLAGS=@=true; done`, mistake: "depend on this"},
		{script: `while x; do return; done; JVMFLAGS=@=true`, mistake: "depend on this"},
		{script: `on() { A=true; }; A=false; on; JVMFLAGS=@=$A`, mistake: `"on"`},
		{script: `A=false; read A </login; JVMFLAGS=@=$A`, mistake: "depend on this"},
		{script: `eval "$(options)"`, mistake: "can set any variable"},
		{script: `export $(cat /options)`, mistake: "can set any variable"},
		{script: `. ./more`, mistake: "unknown which file"},
		{script: `. $ZOOCFGDIR/java.env`, mistake: "include each other"},
		{script: `JVMFLAGS=-ea @=true`, mistake: "quotes are missing"},
		{script: `export JVMFLAGS=-ea @=true`, mistake: "not a valid shell script"},
		{script: `JVMFLAGS="@=true`, mistake: "not a valid shell script"},
		{script: `JVMFLAGS=@=${OTHER:?must be set}`, mistake: "must be set"},
		{script: `readonly JVMFLAGS=@=true; JVMFLAGS=`, mistake: "read-only"},
		{script: `local JVMFLAGS=@=true`, mistake: "outside a function"},
		{script: `exit 1`, mistake: "would start no server"},
		{script: "A=x\n" + strings.Repeat("A=$A$A\n", 64), mistake: "too long"},
		{script: strings.Repeat("x && y\n", 64), mistake: "too many conditions"},
	} {
		all, warnings, mistakes := javaFlags(dir+"/zoo.cfg", map[string]string{dir + "/java.env": strings.ReplaceAll(test.script, "@", option),
			dir + "/more": "JVMFLAGS=" + option + "=true"}, "LOGIN=true")
		mentions := func(p Problems, want string) bool {
			return (want == "") == (p == nil) && strings.Contains(p.Error(), want)
		}
		if got := settingsOf(all)[option]; got != test.value || !mentions(warnings, test.warning) || !mentions(mistakes, test.mistake) {
			t.Errorf("%.200s\ngot %q, warnings %q, mistakes %q", test.script, got, warnings.Error(), mistakes.Error())
		}
	}
}

// TestSourcesOfJVMOptions: each way in which an option reaches ZooKeeper is obeyed, or named in a refusal. In the texts, § is the setting.
func TestSourcesOfJVMOptions(t *testing.T) {
	const option = "-Dzookeeper.sessionRequireClientSASLAuth"
	type way struct{ file, environment, script, argument, value, mistake string }
	ways := []way{
		{environment: "JAVA_TOOL_OPTIONS=§=false;JDK_JAVA_OPTIONS=§=true", value: "true"},
		{environment: "JDK_JAVA_OPTIONS=§=false;JVMFLAGS=§=true", value: "true"},
		{environment: "JVMFLAGS=§=false;_JAVA_OPTIONS=§=true", value: "true"},
		{environment: `JAVA_TOOL_OPTIONS=-Da='b §=false' "§"='true'`, value: "true"},
		{environment: `JAVA_TOOL_OPTIONS="§=true`, mistake: "$JAVA_TOOL_OPTIONS"},
		{script: `export JAVA_TOOL_OPTIONS=§=true`, value: "true"},
		{script: "set -a\n_JAVA_OPTIONS=§=true", value: "true"},
		{script: `JAVA_TOOL_OPTIONS=§=true`, environment: "JAVA_TOOL_OPTIONS=-ea", value: "true"},
		{script: `JAVA_TOOL_OPTIONS=§=true`, mistake: "not exported"},
		{script: `secure() { export JAVA_TOOL_OPTIONS=§=true; }; secure`, mistake: "depend on this"},
		{script: `secure() { set -a; JAVA_TOOL_OPTIONS=§=true; }; secure`, mistake: "depend on this"},
		{script: `for o in §=true; do declare -x _JAVA_OPTIONS="$_JAVA_OPTIONS $o"; done`, mistake: "depend on this"},
		{script: `SERVER_JVMFLAGS=§=true\ -ea`, value: "true"},
		{environment: "JVMFLAGS=@/options", argument: "# §=false\n-ea \"§=\\\n  true\" # §=false", value: "true"},
		{environment: "JVMFLAGS=@/options", argument: "\"-ea\"\r\n\"§=\\\r\n  true\"\r\n", value: "true"},
		{environment: "JDK_JAVA_OPTIONS=@/options", argument: "§=true", value: "true"},
		{environment: "JVMFLAGS=-XX:VMOptionsFile=/options", argument: "-ea\n'§=true'", value: "true"},
		{environment: "JVMFLAGS=@/missing", mistake: "$JVMFLAGS"},
		{script: `JVMFLAGS=-XX:VMOptionsFile=$(pwd)/options`, mistake: "depend on this"},
		{environment: "KAFKA_OPTS=§=true", mistake: "KAFKA_OPTS has no effect"},
		{environment: "KAFKA_OPTS=§=true;JVMFLAGS=§=true", value: "true"},
		{file: "zookeeper.properties", environment: "SERVER_JVMFLAGS=§=true", mistake: "SERVER_JVMFLAGS has no effect"},
		{file: "config.properties", environment: "ZOOBINDIR=/bin;SERVER_JVMFLAGS=§=true", value: "true"},
		{file: "config.properties", environment: "ZOOBINDIR=/bin;KAFKA_OPTS=§=true", value: "true"},
	}
	for name := range strings.FieldsSeq("JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS JAVA_OPTS SERVER_JVMFLAGS JVMFLAGS ZOOMAIN") {
		ways = append(ways, way{environment: name + "=§=true", value: "true"})
	}
	for name := range strings.FieldsSeq("JAVA_TOOL_OPTIONS KAFKA_HEAP_OPTS KAFKA_JVM_PERFORMANCE_OPTS KAFKA_GC_LOG_OPTS KAFKA_JMX_OPTS " +
		"KAFKA_LOG4J_OPTS KAFKA_OPTS EXTRA_ARGS") {
		ways = append(ways, way{file: "zookeeper.properties", environment: name + "=§=true", value: "true"})
	}
	dir := filepath.ToSlash(t.TempDir())
	fill := strings.NewReplacer("§", option).Replace
	for _, w := range ways {
		all, _, mistakes := javaFlags(dir+"/"+cmp.Or(w.file, "zoo.cfg"), map[string]string{dir + "/java.env": fill(w.script), "/options": fill(w.argument)},
			strings.Split(fill(w.environment), ";")...)
		if got := settingsOf(all)[option]; got != w.value || (mistakes == nil) != (w.mistake == "") || !strings.Contains(mistakes.Error(), w.mistake) {
			t.Errorf("%+v: got %q, mistakes %q", w, got, mistakes.Error())
		}
	}
}

// TestLaterOptionWins: as in Java, also for a property without ZooKeeper's prefix.
func TestLaterOptionWins(t *testing.T) {
	flags, _, _ := javaFlags("/zoo.cfg", nil, "JAVA_TOOL_OPTIONS=-Djute.maxbuffer=2000000", "JVMFLAGS=-Djute.maxbuffer=3000000")
	c, _, _, err := newZooCfg("/zoo.cfg").parse([]byte("dataDir=/d\nclientPort=1\n"), readerOf(nil), flags)
	if err != nil || c.FrameBytesMax != 3000000 {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestUnreadableJavaEnv(t *testing.T) {
	e := &javaEnvironment{zoocfg: "zoo.cfg", read: func(string) ([]byte, error) { return nil, fs.ErrPermission }, lookUp: os.LookupEnv}
	if _, _, mistakes := e.flags(); !strings.Contains(mistakes.Error(), "permission denied") {
		t.Errorf("got %q", mistakes)
	}
}

func TestStartScriptVariable(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("ZOOCFGDIR", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "zookeeper-env.sh"), []byte("A=/run\nexport ZOOPIDFILE=$A/pid\nZOO_LOG_DIR=$(pwd)"), 0o600))
	if value, err := (Launch{}).Variable("zoo.cfg", "ZOOPIDFILE"); value != "/run/pid" || err != nil {
		t.Errorf("got %q, %v", value, err)
	}
	if value, err := (Launch{}).Variable("zoo.cfg", "ZOO_LOG_DIR"); err == nil {
		t.Errorf("got %q for the output of a command", value)
	}
}

// TestUnneededOptionsDoNotPreventAStart: an option keeps a server from starting only if the server needs it, and no message has its secret.
func TestUnneededOptionsDoNotPreventAStart(t *testing.T) {
	const (
		encrypted = "secureClientPort=2\nssl.keyStore.location=zoo.cfg\n" // any file that exists
		unknown   = `JVMFLAGS="-Djavax.net.ssl.trustStore=$(java-home)/cacerts -Djavax.net.ssl.trustStorePassword=$(cat /p)"`
		logins    = "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"
	)
	for _, c := range []struct{ lines, script, warning, mistake string }{
		{script: unknown},
		{script: unknown, lines: encrypted + "ssl.clientAuth=none"},
		{script: unknown, lines: encrypted + "ssl.trustStore.location=zoo.cfg"},
		{script: unknown, lines: encrypted, mistake: "cannot evaluate"},
		{script: "JVMFLAGS=-Djavax.net.ssl.trustStore=missing", lines: encrypted, warning: "does not exist"},
		{script: "KAFKA_OPTS=-Dzookeeper.enforce.auth.enabled=true", lines: logins, warning: "has no effect"},
		{script: "JVMFLAGS=-javaagent:/jolokia.jar=user=a,password=SECRET", warning: "jolokia.jar"},
		{script: "JVMFLAGS=-Djava.net.preferIPv6Addresses=true", warning: "quorumListenOnAllIPs"},
		{script: "JVMFLAGS=-Djava.net.preferIPv6Addresses=false"},
	} {
		dir := t.TempDir()
		t.Setenv("ZOOCFGDIR", dir)
		for name, text := range map[string]string{"zoo.cfg": "dataDir=/d\nclientPort=1\n" + c.lines, "java.env": c.script} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		_, _, warnings, err := Launch{}.LoadZooCfg(filepath.Join(dir, "zoo.cfg"))
		if (err == nil) != (c.mistake == "") || err != nil && !strings.Contains(err.Error(), c.mistake) {
			t.Errorf("%+v: got %v", c, err)
		}
		if text := Problems(warnings).Error(); !strings.Contains(text, c.warning) || strings.Contains(text, "SECRET") {
			t.Errorf("%+v: got the warnings %s", c, text)
		}
		if _, err := LoadZooClient(dir, ""); err != nil {
			t.Errorf("%+v: the shell without TLS got %v", c, err)
		}
	}
}

// TestDefaultsFile: /etc/default/zookeeper adds settings, but turns no login off, and may be written for systemd. In the texts, § is
// the setting.
func TestDefaultsFile(t *testing.T) {
	const option = "-Dzookeeper.sessionRequireClientSASLAuth"
	fill := strings.NewReplacer("§", option).Replace
	for _, c := range []struct{ defaults, file, script, environment, value, warning, mistake string }{
		{defaults: `JAVA_OPTS=§=true`, file: "environment", script: `JAVA_OPTS=`, value: "true"},
		{defaults: `JVMFLAGS=§=true`, file: "java.env", script: `JVMFLAGS="$JVMFLAGS -ea"`, value: "true"},
		{defaults: `JVMFLAGS=-Xmx1g`, file: "java.env", script: `JVMFLAGS="$JVMFLAGS §=true"`, value: "true"},
		{defaults: `JAVA_OPTS=-Xmx1g`, file: "environment", script: `JAVA_OPTS=§=true`, value: "true", warning: "replaces it"},
		{defaults: `JAVA_OPTS=§=false`, file: "environment", script: `JAVA_OPTS=§=true`, value: "true", warning: "replaces it"},
		{defaults: `JVMFLAGS=-Xmx1g`, environment: "JVMFLAGS=§=true", value: "true", warning: "replaces it"},
		{defaults: "JVMFLAGS=-Xms1g -Xmx1g\n# JVMFLAGS=§=true", warning: "ignores /etc/default/zookeeper"},
		{defaults: `JVMFLAGS=-Xmx1g §=true`, environment: "JVMFLAGS=-Xmx1g §=true", value: "true", warning: "ignores /etc/default/zookeeper"},
		{defaults: `JVMFLAGS=-Xmx1g §=true`, warning: "ignores /etc/default/zookeeper", mistake: "cannot evaluate this file"},
		{file: "java.env", script: `JVMFLAGS=-Xmx1g §=true`, mistake: "quotes are missing"},
	} {
		scripts := map[string]string{debianDefaults: fill(c.defaults), debianDirectory + "/" + c.file: fill(c.script)}
		all, warnings, mistakes := javaFlags(debianDirectory+"/zoo.cfg", scripts, fill(c.environment))
		mentions := func(p Problems, want string) bool {
			return (want == "") == (p == nil) && strings.Contains(p.Error(), want)
		}
		if got := settingsOf(all)[option]; got != c.value || !mentions(warnings, c.warning) || !mentions(mistakes, c.mistake) {
			t.Errorf("%+v: got %q, warnings %q, mistakes %q", c, got, warnings.Error(), mistakes.Error())
		}
	}
}
