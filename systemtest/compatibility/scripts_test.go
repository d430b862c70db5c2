package compatibility

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// scripts is an installation with ZooKeeper's scripts, or with links in their places.
type scripts struct{ *installation }

func newScripts(t *testing.T, kind, jars string) scripts {
	t.Helper()
	i := newInstallation(t)
	i.write("bin/zkEnv.sh", fmt.Sprintf("JAVA=java\nJMXDISABLE=true\nCLASSPATH=%s\nJVMFLAGS='%s'\nZOOCFGDIR=%s/conf\nZOOCFG=$ZOOCFGDIR/zoo.cfg\n"+
		"ZOO_LOG_DIR=%[3]s/logs\n", jars, strings.Join(quickJava, " "), i.dir))
	if kind == ZooKeeper {
		processes.Must(t, "cp", "--remove-destination", "/usr/share/zookeeper/bin/zkServer.sh", "/usr/share/zookeeper/bin/zkCli.sh", i.dir+"/bin")
	}
	return scripts{i}
}

// run returns whether a script succeeds, and the lines of its output, each with the name of its stream.
func (s scripts) run(input, script string, args ...string) string {
	s.Helper()
	cmd := s.command("PATH="+os.Getenv("PATH"), script, args...)
	var stdout, stderr strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr
	err := cmd.Run()
	if _, ended := errors.AsType[*exec.ExitError](err); err != nil && !ended {
		s.Fatal(err)
	}
	text := fmt.Sprintf("succeeds: %v\n", err == nil)
	for line := range strings.Lines(stdout.String()) {
		text += "out: " + line
	}
	for line := range strings.Lines(stderr.String()) {
		text += "err: " + line
	}
	return masked(strings.ReplaceAll(text, s.dir, "DIRECTORY"), scriptMasks)
}

var scriptMasks = []mask{
	{regexp.MustCompile(`(?m)(Zxid|time|Owner) = .*$`), "$1"},
	{regexp.MustCompile(`process \d+`), "process N"},
}

// shellLines are given to zkCli.sh, one after the other. Those with several commands are its input, the others its arguments.
var shellLines = []string{
	"create /a one", "create /a two", "create /a/b", "create /x/y/z", "create -s /a/n-", "create /shut secret world:anyone:c",
	"get /a", "get /a/b", "get -s /a", "get /x", "get /shut", "stat /a", "stat /x", "ls /a", "ls -s /a", "ls -R /a", "ls /x",
	"set /a two", "set -v 7 /a three", "set /x one", "getAcl /a", "getAcl /x", "setAcl /a/b world:anyone:r", "setAcl /a nonesuch:x:r",
	"setquota -n 5 /a", "listquota /a", "delquota /a", "listquota /x", "getAllChildrenNumber /a", "sync /a", "whoami", "config",
	"delete /a", "delete /x", "deleteall /a", "deleteall /x", "get", "nonesuch\n",
	"delete /b\ncreate /b\n", "delete /b\nget /b\n", "get /b\nquit\n", "create -e /e\ncreate /e/child\nstat /e\n",
}

// viewOfShell runs shellLines against a server.
func (s scripts) viewOfShell(address string) view {
	v := view{}
	for _, line := range shellLines {
		input, args := line, []string{"-waitforconnection", "-server", address}
		if !strings.Contains(line, "\n") {
			input, args = "", append(args, strings.Fields(line)...)
		}
		v[fmt.Sprintf("running: zkCli.sh %q", line)] = s.run(input, "zkCli.sh", args...)
	}
	return v
}

// viewOfScripts starts a server with the scripts of a kind, uses it, and stops it.
func viewOfScripts(t *testing.T, kind, jars string, port int) view {
	s := newScripts(t, kind, jars)
	s.write("conf/zoo.cfg", fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n",
		filepath.Join(s.dir, "data"), port))
	address := fmt.Sprint("127.0.0.1:", port)
	v := view{}
	server := func(state string, commands ...string) {
		for _, command := range commands {
			v[state+": zkServer.sh "+command] = s.run("", "zkServer.sh", command)
		}
	}
	await := func() {
		processes.Eventually(t, kind+" serves", func() bool { return processes.Status(address, "Mode") != "" })
	}
	defer s.run("", "zkServer.sh", "stop")
	server("stopped", "version", "status", "stop", "start")
	await()
	maps.Copy(v, s.viewOfShell(address))
	server("running", "status", "start", "restart")
	await()
	server("running", "stop")
	return v
}

// TestStatesOfScripts compares what zkServer.sh and zkCli.sh print, and whether they succeed.
func TestStatesOfScripts(t *testing.T) {
	if !*allStates {
		t.Skip("too slow for CI; 'make states' runs it")
	}
	jars, port := referenceJars(t), processes.FreePorts(t, 1)[0]
	compareViews(t, viewOfScripts(t, ZooKeeper, jars, port), viewOfScripts(t, Zabkeeper, jars, port))
}
