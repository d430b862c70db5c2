package compatibility

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// installation has ZooKeeper's usual layout, with links to this program in bin.
type installation struct {
	*testing.T
	dir string
}

func newInstallation(t *testing.T) *installation {
	t.Helper()
	i := &installation{t, t.TempDir()}
	i.write("bin/README", "")
	for _, name := range []string{"zkServer.sh", "zkCli.sh"} {
		require.NoError(t, os.Symlink(processes.Binary, filepath.Join(i.dir, "bin", name)))
	}
	return i
}

func (i *installation) write(name, text string) (file string) {
	i.Helper()
	file = filepath.Join(i.dir, name)
	require.NoError(i, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(i, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// command returns a command that runs a link. Its working directory has another installation's settings.
func (i *installation) command(variable, link string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(i.dir, "bin", link), args...)
	cmd.Dir = filepath.Dir(filepath.Dir(i.write("other/conf/zoo.cfg", "this is not the file\n")))
	cmd.Env = strings.Split(variable, ";")
	return cmd
}

// TestLinksUseZooKeepersSettings: both links find the files of their own installation, and obey its logins and encryption.
func TestLinksUseZooKeepersSettings(t *testing.T) {
	i := newInstallation(t)
	ports := processes.FreePorts(t, 2)
	plain, secure := fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	processes.Must(t, processes.Binary, "cert", "--dir", i.dir+"/tls", "--host", "127.0.0.1")
	i.write("conf/own.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=%d\nsecureClientPort=%d\nclientPortAddress=127.0.0.1\n"+
		"secureClientPortAddress=127.0.0.1\nssl.keyStore.location=%[1]s/tls/server-1.pem\n", i.dir, ports[0], ports[1]))
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required "
	login := "-Djava.security.auth.login.config=" + i.write("conf/jaas.conf",
		"Server { "+module+`user_bob="pw"; }; Client { `+module+`username="bob" password="pw"; };`)
	i.write("conf/zookeeper-env.sh", "ZOOCFG=own.cfg\nSERVER_JVMFLAGS=-Djava.security.auth.login.config=$ZOOBINDIR/../conf/jaas.conf\n")
	trust := "-Djavax.net.ssl.trustStore=" + i.dir + "/tls/ca.pem"
	server, err := process.Start(i.command("JAVA_TOOL_OPTIONS="+trust, "zkServer.sh", "start-foreground"), i.dir+"/log")
	require.NoError(t, err)
	defer server.Kill()
	processes.Eventually(t, "the server serves", func() bool { return server.Ended() || processes.Status(plain, "Mode") != "" })
	if server.Ended() {
		t.Fatal(server.LogTail())
	}

	properties := "zookeeper.client.secure=true\nzookeeper.ssl.keyStore.location=" + i.dir + "/tls/client.pem\n"
	options := "-D" + strings.ReplaceAll(strings.TrimSpace(properties), "\n", " -D")
	properties += "zookeeper.ssl.trustStore.location=" + i.dir + "/tls/ca.pem\n"
	for _, test := range []struct{ variable, script, args, want string }{
		{variable: "CLIENT_JVMFLAGS=" + login, args: "-server " + plain, want: "sasl: bob"},
		{variable: "JAVA_TOOL_OPTIONS=" + login, args: "-server " + plain, want: "sasl: bob"},
		{script: "JVMFLAGS=" + login, args: "-server " + plain, want: "sasl: bob"},
		{args: "--config " + filepath.Dir(i.write("client/java.env", "CLIENT_JVMFLAGS="+login)) + " -server " + plain, want: "sasl: bob"},
		{variable: "CLIENT_JVMFLAGS=" + login, args: "--auth digest:ann:pw -server " + plain, want: "digest: ann"},
		{variable: "CLIENT_JVMFLAGS=" + options + " " + trust, args: "-server " + secure, want: "x509: CN=client"},
		{args: "-client-configuration " + i.write("client.properties", properties) + " -server " + secure, want: "x509: CN=client"},
		{variable: "CLIENT_JVMFLAGS=" + options, args: "-server " + secure, want: "unknown authority"},
	} {
		i.write("conf/java.env", test.script)
		out, _ := i.command(test.variable, "zkCli.sh", strings.Fields(test.args+" whoami")...).CombinedOutput()
		if !strings.Contains(string(out), test.want) {
			t.Errorf("%+v: got %s", test, out)
		}
	}
}

func TestLinkWithoutAutocreate(t *testing.T) {
	i := newInstallation(t)
	i.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\n", i.dir, processes.FreePorts(t, 1)[0]))
	i.write("conf/zookeeper-env.sh", "ZOO_DATADIR_AUTOCREATE_DISABLE=1")
	server, err := process.Start(i.command("", "zkServer.sh", "start-foreground"), i.dir+"/log")
	require.NoError(t, err)
	defer server.Kill()
	processes.Eventually(t, "the server refuses to start", server.Ended)
	if _, err := os.Stat(i.dir + "/data"); err == nil || !strings.Contains(server.LogTail(), "AUTOCREATE") {
		t.Errorf("got %s", server.LogTail())
	}
}

// TestLinkWithAnotherFileName: ZOOCFG in a shell file must not make a link miss the server's data, or use another installation.
func TestLinkWithAnotherFileName(t *testing.T) {
	i := newInstallation(t)
	i.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=1\n", i.dir))
	i.write("conf/other.cfg", fmt.Sprintf("dataDir=%s/empty\nclientPort=1\n", i.dir))
	i.write("conf/same.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=1\n", i.dir))
	i.write("data/identity", "")
	for _, test := range []struct{ variable, script, want string }{
		{script: "ZOOCFG=other.cfg", want: "/data/zookeeper_server.pid"},
		{script: "ZOOCFG=missing.cfg", want: "/data/zookeeper_server.pid"},
		{script: "ZOOCFG=same.cfg", want: "/data/zookeeper_server.pid"},
		{variable: "ZOOCFG=other.cfg", want: "/empty/zookeeper_server.pid"},
		{variable: "ZOOCFG=other.cfg", want: "/conf/other.cfg, whose server has no data yet"},
		{variable: "ZOOCFG=missing.cfg", want: "/conf/missing.cfg"},
	} {
		i.write("conf/zookeeper-env.sh", test.script)
		out, _ := i.command(test.variable, "zkServer.sh", "stop").CombinedOutput()
		if !strings.Contains(string(out), i.dir+test.want) {
			t.Errorf("%+v: got %s", test, out)
		}
	}
}

// TestLinkStopsAfterAnUpgrade: the link leads to a file with another name than that of the running server.
func TestLinkStopsAfterAnUpgrade(t *testing.T) {
	i := newInstallation(t)
	i.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\n", i.dir, processes.FreePorts(t, 1)[0]))
	link := filepath.Join(i.dir, "bin", "zkServer.sh")
	defer func() { // with the file that has started the server
		processes.Must(t, "ln", "-sf", processes.Binary, link)
		i.command("", "zkServer.sh", "stop").Run()
	}()
	if out, err := i.command("", "zkServer.sh", "start").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	processes.Must(t, "cp", processes.Binary, i.dir+"/zabkeeper-next")
	processes.Must(t, "ln", "-sf", i.dir+"/zabkeeper-next", link)
	if out, err := i.command("", "zkServer.sh", "stop").CombinedOutput(); err != nil || !strings.Contains(string(out), "STOPPED") {
		t.Errorf("got %v, %s", err, out)
	}
}

// TestLinkRunsShellFiles: the server that start leaves running gets settings that only bash can compute, and stop works without them.
func TestLinkRunsShellFiles(t *testing.T) {
	t.Parallel()
	i := newInstallation(t)
	port := processes.FreePorts(t, 1)[0]
	i.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\n", i.dir, port))
	i.write("conf/java.env", "JVMFLAGS=$(echo -Dzookeeper.4lw.commands.whitelist=ruok)")
	defer i.command("", "zkServer.sh", "stop").Run()
	if out, err := i.command("", "zkServer.sh", "start").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	processes.Eventually(t, "ruok is enabled", func() bool { return processes.Word(fmt.Sprint("127.0.0.1:", port), "ruok") == "imok" })
	i.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s/data\nclientPort=wrong\n", i.dir))
	i.write("conf/java.env", "exit 1")
	for _, step := range [][2]string{{"restart", "java.env"}, {"stop", "STOPPED"}} {
		if out, _ := i.command("", "zkServer.sh", step[0]).CombinedOutput(); !strings.Contains(string(out), step[1]) {
			t.Errorf("%s: got %s", step[0], out)
		}
	}
}
