//go:build unix

package launch

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/internal/settings/zkscripts"
	"github.com/zabkeeper/zabkeeper/server"
)

const (
	requireDigest = "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest"
	// usualZkEnv does what ZooKeeper's does, as far as it matters here.
	usualZkEnv = `if [ "$1" = --config ]; then ZOOCFGDIR=$2; shift 2; fi
ZOOCFGDIR=${ZOOCFGDIR:-$ZOOBINDIR/../conf}
ZOOCFG=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}
[ ! -f "$ZOOCFGDIR/java.env" ] || . "$ZOOCFGDIR/java.env"
PATH= type -p java || exit 1
`
)

// install writes an installation. In the files, HOME is its directory. lastRun is the version that has written its data, or "" for no data.
func install(t *testing.T, lastRun string, files map[string]string) (home string) {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	home = t.TempDir()
	all := map[string]string{"conf/zoo.cfg": "clientPort=2181\ndataDir=HOME/data\n", "bin/zkServer.sh": "\x7fELF"}
	if lastRun != "" {
		all["data/identity"] = ""
		all["data/format"] = "format 2\nwritten by zabkeeper " + lastRun + "\n"
	}
	for _, m := range []map[string]string{all, files} {
		for name, text := range m {
			file := filepath.Join(home, name)
			text = strings.ReplaceAll(text, "HOME", home)
			require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)))
		}
	}
	return home
}

func linkIn(home, command string) *invocation {
	return &invocation{installation: zkscripts.Installation{Bin: home + "/bin"}, command: command, stderr: io.Discard}
}

// describe returns a short summary of how a server would start.
func describe(s Startup, err error) string {
	var p *server.Plan
	if err == nil {
		p, err = s.resolve()
	}
	switch {
	case err != nil:
		return "refused"
	case len(p.Config.EnforceAuth) > 0:
		return "login"
	case p.Config.EnforceQuota:
		return "quota"
	}
	return "open in " + filepath.Base(p.Config.Data)
}

// TestStartsOfAnInstallation: the link agrees with bash and the check with the link, and no way to start drops a login.
func TestStartsOfAnInstallation(t *testing.T) {
	type files = map[string]string
	included := files{"bin/zkEnv.sh": usualZkEnv + `. "$ZOOCFGDIR/security.env"`, "conf/security.env": "JVMFLAGS='" + requireDigest + "'"}
	quota := files{"bin/zkEnv.sh": usualZkEnv + "JVMFLAGS=-Dzookeeper.enforceQuota=true"}
	missing := files{"conf/java.env": "JVMFLAGS=@HOME/missing"}
	missingInZkEnv := files{"bin/zkEnv.sh": usualZkEnv + "JVMFLAGS=@HOME/missing"}
	computed := files{"conf/java.env": `export JAVA_TOOL_OPTIONS="$(echo -Dzookeeper.enforceQuota=true)"`}
	moved := files{"bin/zkEnv.sh": "ZOOCFGDIR=HOME/site\n" + usualZkEnv, "site/zoo.cfg": "clientPort=2181\ndataDir=HOME/other\n"}
	for _, test := range []struct {
		name, lastRun string
		files         files
		link, serve   string
	}{
		{"an included login", "", included, "login", "refused"},
		{"a login from a function", "", files{"conf/java.env": "f() { JVMFLAGS='" + requireDigest + "'; }; set -eu; f; echo noise"}, "login", "refused"},
		{"a login that is not reached", "", files{"bin/zkEnv.sh": usualZkEnv + "if false; then JVMFLAGS='" + requireDigest + "'; fi"}, "open in data", "refused"},
		{"a login that zkEnv.sh overwrites", "0.5.0", files{"conf/java.env": "JVMFLAGS='" + requireDigest + "'", "bin/zkEnv.sh": usualZkEnv + "JVMFLAGS="}, "login", "login"},
		{"a setting in zkEnv.sh", "", quota, "quota", "open in data"},
		{"a setting in zkEnv.sh", "0.5.0", quota, "quota", "open in data"},
		{"a login for Kafka", "", files{"conf/java.env": "KAFKA_OPTS='" + requireDigest + "'"}, "open in data", "refused"},
		{"a missing options file", "0.4.0", missing, "refused", "refused"},
		{"a missing JAAS file", "0.4.0", files{"conf/java.env": "export _JAVA_OPTIONS=-Djava.security.auth.login.config=/missing"}, "refused", "refused"},
		{"a command", "", computed, "quota", "refused"},
		{"a script that exits", "", files{"bin/zkEnv.sh": "exit 1"}, "refused", "open in data"},
		{"a missing options file in zkEnv.sh", "", missingInZkEnv, "refused", "open in data"},
		{"another directory", "", moved, "open in other", "open in data"},
		{"another directory", "0.5.0", moved, "refused", "open in data"},
		{"another directory", "0.16.0", moved, "refused", "open in data"},
	} {
		home := install(t, test.lastRun, test.files)
		zoocfg := home + "/conf/zoo.cfg"
		s, err := linkIn(home, "start").resolveStartup(t.Context())
		if got := describe(s, err); got != test.link {
			t.Errorf("%s after %q: the link is %s, want %s: %v", test.name, test.lastRun, got, test.link, err)
		}
		launch, _, err := predictLaunch(t.Context(), zoocfg, io.Discard)
		if got := describe(Startup{zoocfg: zoocfg, launch: launch}, err); got != test.link && sameFile(s.zoocfg, zoocfg) {
			t.Errorf("%s after %q: the check finds %s, want %s: %v", test.name, test.lastRun, got, test.link, err)
		}
		if got := describe(Startup{zoocfg: zoocfg}, nil); got != test.serve {
			t.Errorf("%s after %q: serve is %s, want %s", test.name, test.lastRun, got, test.serve)
		}
	}
}

// TestLogDirectory: zookeeper.out stays where releases have put it, although zkEnv.sh has another default.
func TestLogDirectory(t *testing.T) {
	t.Setenv("ZOO_LOG_DIR", "")
	for own, want := range map[string]string{"": "data", "ZOO_LOG_DIR=HOME/named": "named", "ZOO_LOG_DIR=$(echo HOME/computed)": "computed"} {
		home := install(t, "0.5.0", map[string]string{"conf/java.env": own, "bin/zkEnv.sh": usualZkEnv + "ZOO_LOG_DIR=${ZOO_LOG_DIR:-HOME/logs}"})
		inv := linkIn(home, "start")
		s, err := inv.resolveStartup(t.Context())
		require.NoError(t, err)
		script := &Script{invocation: inv, Startup: s}
		if got := script.logDirectory(home + "/data"); got != filepath.Join(home, want) {
			t.Errorf("%q: got %s, want %s", own, got, want)
		}
	}
}

// TestConfigFlagNamesTheDirectory: the shell files may name another one, which has another server's data.
func TestConfigFlagNamesTheDirectory(t *testing.T) {
	const debian = "ZOOCFGDIR=HOME/conf\nZOOCFG=HOME/conf/zoo.cfg\n"
	for name, files := range map[string]map[string]string{
		"Debian's zkEnv.sh":            {"bin/zkEnv.sh": debian},
		"an edited zkEnv.sh":           {"bin/zkEnv.sh": "ZOOCFGDIR=HOME/conf\n" + usualZkEnv},
		"a copy of Debian's directory": {"second/environment": debian},
	} {
		files["second/zoo.cfg"] = "clientPort=2182\ndataDir=HOME/other\n"
		files["second/java.env"] = "JVMFLAGS=-Dzookeeper.enforceQuota=true"
		home := install(t, "", files)
		inv := linkIn(home, "start")
		inv.dir = home + "/second"
		s, err := inv.resolveStartup(t.Context())
		if got := describe(s, err); got != "quota" || !sameFile(s.zoocfg, home+"/second/zoo.cfg") {
			t.Errorf("%s: the link is %s with %s: %v", name, got, s.zoocfg, err)
		}
	}
}

// TestCheckPredictsThatDataIsLeftBehind: the operator may check either file, and the refusal's advice works.
func TestCheckPredictsThatDataIsLeftBehind(t *testing.T) {
	home := install(t, "0.16.0", map[string]string{"bin/zkEnv.sh": "ZOOCFGDIR=HOME/site\n" + usualZkEnv,
		"site/zoo.cfg": "clientPort=2181\ndataDir=HOME/other\n", "third/zoo.cfg": "clientPort=2182\ndataDir=HOME/third\n"})
	for dir, refused := range map[string]bool{"conf": true, "site": true, "third": false} {
		zoocfg := filepath.Join(home, dir, "zoo.cfg")
		t.Setenv("ZOOCFGDIR", "")
		_, _, err := predictLaunch(t.Context(), zoocfg, io.Discard)
		_, left := errors.AsType[*dataLeftBehindError](err)
		require.Equal(t, refused, left, "%s: %v", dir, err)

		t.Setenv("ZOOCFGDIR", filepath.Dir(zoocfg))
		_, _, err = predictLaunch(t.Context(), zoocfg, io.Discard)
		require.NoError(t, err, dir)
	}
}

// TestZooCfgOfTheShellFilesLeavesNoDataBehind: versions up to 0.4.0 ignored the variable.
func TestZooCfgOfTheShellFilesLeavesNoDataBehind(t *testing.T) {
	t.Setenv("ZOOCFG", "")
	home := install(t, "0.4.0", map[string]string{"bin/zkEnv.sh": usualZkEnv, "conf/java.env": "ZOOCFG=second.cfg",
		"conf/second.cfg": "clientPort=2182\ndataDir=HOME/other\n"})
	_, err := linkIn(home, "start").resolveStartup(t.Context())
	require.ErrorContains(t, err, "conf/zoo.cfg says; remove ZOOCFG")
	for _, file := range []string{"zoo.cfg", "second.cfg"} {
		_, _, err = predictLaunch(t.Context(), filepath.Join(home, "conf", file), io.Discard)
		require.ErrorContains(t, err, "remove ZOOCFG", file)
	}

	require.NoError(t, os.WriteFile(home+"/conf/second.cfg", []byte("clientPort=2182\ndataDir="+home+"/data\n"), 0o600))
	require.Equal(t, "open in data", describe(linkIn(home, "start").resolveStartup(t.Context())))
}

// TestCheckFindsDataInAnImagesDirectory: early versions obeyed an image's variables, although there was a zoo.cfg.
func TestCheckFindsDataInAnImagesDirectory(t *testing.T) {
	home := install(t, "0.4.0", map[string]string{"conf/zoo.cfg": "clientPort=2181\ndataDir=HOME/other\n", "data/zoo.cfg": ""})
	t.Setenv("ZOO_DATA_DIR", home+"/data")
	_, _, err := predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard)
	require.ErrorContains(t, err, "has kept its data in "+home+"/data")

	require.NoError(t, os.WriteFile(home+"/conf/zoo.cfg", []byte("clientPort=2181\ndataDir="+home+"/data\n"), 0o600))
	_, _, err = predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard)
	require.NoError(t, err)
}

// TestSecondServerByZooCfg: versions up to 0.4.0 ignored the variable, so it may lead away from the only server's data.
func TestSecondServerByZooCfg(t *testing.T) {
	home := install(t, "0.4.0", map[string]string{"bin/zkEnv.sh": usualZkEnv, "conf/second.cfg": "clientPort=2182\ndataDir=HOME/other\n"})
	t.Setenv("ZOOCFG", "second.cfg")
	inv := linkIn(home, "start")
	if _, err := inv.resolveStartup(t.Context()); err == nil || !strings.Contains(err.Error(), "zkServer.sh start second.cfg") {
		t.Errorf("while the first server is stopped: got %v, want a refusal", err)
	}
	inv.file = "second.cfg"
	if s, err := inv.resolveStartup(t.Context()); describe(s, err) != "open in other" {
		t.Errorf("with the file on the command line: got %s, %v", s.zoocfg, err)
	}
	require.NoError(t, os.WriteFile(home+"/data/lock", []byte(strconv.Itoa(startNamed(t, "zabkeeper", "serve"))), 0o600))
	if s, err := linkIn(home, "start").resolveStartup(t.Context()); describe(s, err) != "open in other" {
		t.Errorf("while the first server runs: got %s, %v", s.zoocfg, err)
	}
}

// TestLinkRunsOnlyWhatZooKeeperWould: anyone may have put a file beside a zoo.cfg, or into the working directory.
func TestLinkRunsOnlyWhatZooKeeperWould(t *testing.T) {
	home := install(t, "", map[string]string{"bin/zkEnv.sh": usualZkEnv, "shared/conf/zoo.cfg": "clientPort=2181\ndataDir=HOME/data\n",
		"shared/conf/java.env": "echo >HOME/ran\nJVMFLAGS=-Dzookeeper.enforceQuota=true"})
	t.Chdir(home + "/shared")
	system := zkscripts.SystemDirectories
	zkscripts.SystemDirectories = nil // this machine may have a ZooKeeper
	t.Cleanup(func() { zkscripts.SystemDirectories = system })
	elsewhere := t.TempDir()
	for _, test := range []struct{ link, file string }{{home, "conf/zoo.cfg"}, {elsewhere, "conf/zoo.cfg"}, {elsewhere, ""}} {
		inv := linkIn(test.link, "status")
		inv.file = test.file
		s, err := inv.resolveStartup(t.Context())
		if got := describe(s, err); got != "quota" || ospath.Exists(home+"/ran") {
			t.Fatalf("%+v: the link is %s, and has run the file: %t; %v", test, got, ospath.Exists(home+"/ran"), err)
		}
	}
}

// TestCheckRunsNothingThatOthersCanChange: the check only guesses the installation, which is /tmp for /tmp/conf/zoo.cfg.
func TestCheckRunsNothingThatOthersCanChange(t *testing.T) {
	home := install(t, "", map[string]string{"bin/zkEnv.sh": usualZkEnv + ": >HOME/ran"})
	require.NoError(t, os.Chmod(home+"/bin", 0o777))
	_, warnings, err := predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard)
	if err != nil || ospath.Exists(home+"/ran") || !strings.Contains(warnings.Error(), "another user") {
		t.Errorf("ran %t, with the warnings %v: %v", ospath.Exists(home+"/ran"), warnings, err)
	}
	t.Setenv("ZOOBINDIR", home+"/bin")
	_, _, err = predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard)
	if want := os.Geteuid() != 0; err != nil || ospath.Exists(home+"/ran") != want {
		t.Errorf("with ZOOBINDIR: ran %t, want %t: %v", ospath.Exists(home+"/ran"), want, err)
	}
}

// TestCheckForServeNamesALostLogin: only bash can find it, and 'serve' does not ask bash.
func TestCheckForServeNamesALostLogin(t *testing.T) {
	home := install(t, "", map[string]string{"bin/zkServer.sh": "#!/bin/bash", "conf/a.conf": "JVMFLAGS='" + requireDigest + "'",
		"bin/zkEnv.sh": usualZkEnv + `for f in "$ZOOCFGDIR"/*.conf; do . "$f"; done`})
	if _, _, err := predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard); err == nil || !strings.Contains(err.Error(), "requires a login") {
		t.Errorf("got %v", err)
	}
}

func TestCheckAsRootRunsNothingOfOtherUsers(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away; '.ci/run race' runs this test")
	}
	for _, foreign := range []string{"", "conf", "conf/java.env", "bin/zkEnv.sh", "site/included", "data"} {
		home := install(t, "0.6.0", map[string]string{"bin/zkEnv.sh": usualZkEnv, "conf/java.env": ". HOME/site/included", "site/included": ": >HOME/ran"})
		if foreign != "" {
			require.NoError(t, os.Chown(filepath.Join(home, foreign), 1000, 1000))
		}
		_, warnings, _ := predictLaunch(t.Context(), home+"/conf/zoo.cfg", io.Discard)
		if ran := ospath.Exists(home + "/ran"); ran != (foreign == "") || ran == strings.Contains(warnings.Error(), "another user") {
			t.Errorf("another user owns %q: ran %t, with the warnings %v", foreign, ran, warnings)
		}
	}
}

// startNamed starts a process that waits until the test ends. Its command line has the given name and last word.
func startNamed(t *testing.T, name, word string) (pid int) {
	t.Helper()
	cmd := exec.Command("sh", "-c", "echo; read line; true", word)
	cmd.Args[0] = name
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { require.NoError(t, errors.Join(in.Close(), cmd.Wait())) })
	_, err = out.Read(make([]byte, 1)) // now it runs
	require.NoError(t, err)
	return cmd.Process.Pid
}
