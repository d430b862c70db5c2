// Package installing does what people do who install zabkeeper and follow its documentation, on machines that boot: it installs
// the packages, and runs the commands of all pages.
package installing

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // machines mostly wait
	longtests.MarkPackage(m)
	processes.Main(m)
}

// inOverlay runs a script in its own mount namespace, with an overlay on this machine's file system. All changes disappear
// at the end.
const inOverlay = `set -e
mount -t tmpfs none "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay none -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
mount -t proc none "$1/root/proc"
mount --bind "$2" "$1/root/mnt"
ln -sf /bin/true "$1/root/usr/bin/mandb" # dpkg would index all manual pages of this machine
exec chroot "$1/root" /bin/sh -ec "$3"
`

// steps works for both kinds of packages.
const steps = `
$INSTALL /mnt/$PACKAGE
stat -c '%U %G %a' /etc/zabkeeper/server.toml
getent passwd zabkeeper | cut -d: -f6,7
setpriv --reuid zabkeeper --regid zabkeeper --clear-groups zabkeeper config check --config /etc/zabkeeper/server.toml
systemd-analyze verify /usr/lib/systemd/system/zabkeeper.service /usr/lib/systemd/system/zabkeeper-zookeeper.service
systemd-analyze verify /usr/share/doc/zabkeeper/packaging/sidecar/zabkeeper-sidecar.service
man --warnings zabkeeper-serve | head -n 4 | tail -n 1
echo '# mine' >>/etc/zabkeeper/server.toml
mkdir -p /var/lib/zabkeeper/log
$INSTALL /mnt/$PACKAGE
tail -n 1 /etc/zabkeeper/server.toml
rm /etc/zabkeeper/server.toml
$INSTALL /mnt/$PACKAGE
$REMOVE zabkeeper
ls -d /var/lib/zabkeeper/log
! test -e /usr/bin/zabkeeper
`

// stepsOutput is the output of steps.
const stepsOutput = `root zabkeeper 640
/var/lib/zabkeeper:/usr/sbin/nologin
OK: 1 server
       zabkeeper-serve - Run a server
# mine
/var/lib/zabkeeper/log
`

// packages builds the packages once, and returns their directory. CI builds them beforehand, because two of its parts use them at once.
var packages = sync.OnceValues(func() (string, error) {
	if built := os.Getenv("ZABKEEPER_TEST_PACKAGES"); built != "" {
		return built, nil
	}
	if out, err := exec.Command("make", "-C", "../..", "packages").CombinedOutput(); err != nil {
		return "", fmt.Errorf("make packages: %w\n%s", err, out)
	}
	return filepath.Abs("../../bin/packages")
})

// buildPackages returns the directory with the packages.
func buildPackages(t *testing.T) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root; 'make test-all' runs this test, as root on Debian")
	}
	dir, err := packages()
	require.NoError(t, err)
	return dir
}

// packageOf returns the package of a kind in a directory.
func packageOf(t *testing.T, dir, kind string) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(dir, "*."+kind))
	if len(found) != 1 {
		t.Fatalf("packages: %q", found)
	}
	return found[0]
}

func TestPackages(t *testing.T) {
	dir := buildPackages(t)
	for kind, variables := range map[string][]string{
		"deb": {"INSTALL=dpkg --install", "REMOVE=dpkg --remove"},
		"rpm": {"INSTALL=rpm --upgrade --force --nodeps", "REMOVE=rpm --erase"},
	} {
		t.Run(kind, func(t *testing.T) {
			command, _, _ := strings.Cut(strings.TrimPrefix(variables[0], "INSTALL="), " ")
			processes.NeedProgram(t, command)
			c := exec.Command("unshare", "--mount", "--pid", "--fork", "sh", "-c", inOverlay, "sh", t.TempDir(), dir, steps)
			c.Env = append(append(os.Environ(), variables...), "PACKAGE="+filepath.Base(packageOf(t, dir, kind)), "LC_ALL=C.UTF-8",
				"MANWIDTH=80")
			out, err := c.Output()
			var relevant strings.Builder
			for line := range strings.Lines(string(out)) { // without the messages of dpkg
				if strings.Contains(stepsOutput, line) {
					relevant.WriteString(line)
				}
			}
			if err != nil || relevant.String() != stepsOutput {
				t.Errorf("%v: got\n%s\nwant\n%s", err, out, stepsOutput)
				if failed, ok := err.(*exec.ExitError); ok {
					t.Logf("%s", failed.Stderr)
				}
			}
		})
	}
}

// TestServiceManager acts as systemd. The server must notify it when it is ready, alive and stopping, and must open a
// new log file after SIGHUP.
func TestServiceManager(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "notify")
	manager, err := net.ListenPacket("unixgram", socket)
	require.NoError(t, err)
	defer manager.Close()
	settings, log := filepath.Join(dir, "server.toml"), filepath.Join(dir, "server.log")
	write := func(level string) {
		text := "data = \"data\"\nclient_address = \"127.0.0.1:0\"\n[log]\nfile = \"server.log\"\nlevel = \"" + level +
			"\"\n"
		require.NoError(t, os.WriteFile(settings, []byte(text), 0o600))
	}
	write("info")
	server := exec.Command(processes.Binary, "serve", "--config", settings)
	server.Dir = dir
	server.Env = append(os.Environ(), "NOTIFY_SOCKET="+socket, "WATCHDOG_USEC=200000")
	server.Stderr = os.Stderr
	require.NoError(t, server.Start())
	defer server.Process.Kill()
	await := func(want string) {
		t.Helper()
		b := make([]byte, 1024)
		for {
			require.NoError(t, manager.SetReadDeadline(time.Now().Add(time.Minute)))
			n, _, err := manager.ReadFrom(b)
			if err != nil {
				t.Fatalf("no notification %q: %v", want, err)
			}
			if strings.Contains(string(b[:n]), want) {
				return
			}
		}
	}
	await("READY=1")
	await("WATCHDOG=1\nSTATUS=standalone")
	write("warn\"\nformat = \"json")
	require.NoError(t, os.Rename(log, log+".1"))
	require.NoError(t, server.Process.Signal(syscall.SIGHUP))
	processes.Eventually(t, "the new log file says which settings need a restart", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), `"settings":"log.format"`)
	})
	require.NoError(t, server.Process.Signal(syscall.SIGTERM))
	await("STOPPING=1")
	if err := server.Wait(); err != nil {
		t.Errorf("the server ended with %v", err)
	}
	if text, _ := os.ReadFile(log + ".1"); !strings.Contains(string(text), `"message":"starting"`) {
		t.Errorf("the old log file lacks the start message: %s", text)
	}
}
