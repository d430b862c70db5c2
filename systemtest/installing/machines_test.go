package installing

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// debian returns the root directory of a minimal Debian, and creates it if it is missing.
func debian(t *testing.T) string {
	t.Helper()
	return processes.Prepared(t, "./make_debian.sh")
}

// machine is a system with systemd in a container.
type machine struct {
	*testing.T
	root      string
	name      string
	enter     []string  // a command that runs a program in the machine's network
	arguments []string  // of systemd-nspawn
	manager   *exec.Cmd // systemd-nspawn
}

// bootScript boots a machine. It gives the container a control group of its own, because systemd expects one. In the hybrid of
// cgroups v1 and v2, systemd-nspawn does not create it in both.
const bootScript = `for tree in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
	if test -e $tree/cgroup.procs; then
		mkdir -p "$tree/$2/payload" "$tree/$2/supervisor"
		echo $$ >"$tree/$2/cgroup.procs"
	fi
done
root=$1 name=$2
shift 2
exec systemd-nspawn --quiet --directory "$root" --machine "$name" --boot --register=no --keep-unit --console=pipe "$@"
`

// namesPrefix begins the names of machines. After it comes the number of the test's process.
const namesPrefix = "zabkeeper-"

// removeMachine unmounts a machine's files and removes its control groups.
const removeMachine = `awk -v name="$1" '$1 == name { print $2 }' /proc/mounts | xargs -r umount
for group in /sys/fs/cgroup/$1 /sys/fs/cgroup/*/$1; do
	if test -d "$group"; then
		find "$group" -depth -type d -exec rmdir {} ";"
	fi
done`

const killMachine = `find /sys/fs/cgroup/$1 /sys/fs/cgroup/*/$1 -name cgroup.procs -exec cat {} + | sort -u | xargs -r kill -KILL`

// sweep ends the machines that aborted tests have left.
var sweep = sync.OnceFunc(func() {
	groups, _ := filepath.Glob("/sys/fs/cgroup/systemd/" + namesPrefix + "*")
	unified, _ := filepath.Glob("/sys/fs/cgroup/" + namesPrefix + "*")
	for _, group := range append(groups, unified...) {
		if name := filepath.Base(group); processes.Abandoned(name, namesPrefix) {
			_, _ = processes.Command("", "sh", "-ec", killMachine, "sh", name)
			_, _ = processes.Command("", "sh", "-ec", removeMachine, "sh", name) // if this fails, the next run tries again
		}
	}
})

// awaitBoot is a script that ends when systemd has started all services.
const awaitBoot = "until test -e /run/systemd/private; do sleep 0.05; done; systemctl is-system-running --wait || true"

// newMachine boots a system that consists of these directories. Its changes disappear at the end.
func newMachine(t *testing.T, name string, directories, enter []string, arguments ...string) *machine {
	t.Helper()
	sweep()
	dir := t.TempDir()
	m := &machine{T: t, root: filepath.Join(dir, "root"), name: fmt.Sprintf("%s%d-%s", namesPrefix, os.Getpid(), name),
		enter: enter, arguments: arguments}
	for _, name := range []string{"changes", "work", "root"} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}
	processes.Must(t, "mount", "-t", "overlay", m.name, "-o", fmt.Sprintf("lowerdir=%s,upperdir=%s/changes,workdir=%s/work",
		strings.Join(directories, ":"), dir, dir), m.root)
	t.Cleanup(func() { processes.Must(t, "sh", "-ec", removeMachine, "sh", m.name) })
	// If this machine is a container, its image may forbid packages to restart services.
	require.NoError(t, os.RemoveAll(filepath.Join(m.root, "usr/sbin/policy-rc.d")))
	m.boot()
	t.Cleanup(m.shutDown)
	m.run(awaitBoot)
	return m
}

func (m *machine) boot() {
	m.Helper()
	command := slices.Concat(m.enter, []string{"sh", "-ec", bootScript, "sh", m.root, m.name}, m.arguments)
	m.manager = exec.Command(command[0], command[1:]...)
	m.manager.Stderr = os.Stderr
	require.NoError(m, m.manager.Start())
}

// systemd returns the process ID of the machine's systemd.
func (m *machine) systemd() (pid string) {
	m.Helper()
	manager := strconv.Itoa(m.manager.Process.Pid)
	processes.Eventually(m, m.root+" has a systemd", func() bool {
		children, _ := os.ReadFile("/proc/" + manager + "/task/" + manager + "/children")
		pid, _, _ = strings.Cut(string(children), " ")
		name, _ := os.ReadFile("/proc/" + pid + "/comm") // before that, it prepares the container
		return string(name) == "systemd\n"
	})
	return pid
}

// shutDown ends all services in order.
func (m *machine) shutDown() {
	m.Helper()
	if out, err := processes.Command("", "kill", "-s", "RTMIN+4", m.systemd()); err != nil { // power off
		m.Errorf("%v: %s", err, out)
	}
	timeout := time.AfterFunc(time.Minute, func() {
		m.Errorf("%s does not shut down", m.root)
		_, _ = processes.Command("", "kill", "-KILL", m.systemd())
	})
	defer timeout.Stop()
	_ = m.manager.Wait() // its exit status is the machine's, and does not matter
}

// run runs a command on the machine, and returns its output.
func (m *machine) run(command string) string {
	m.Helper()
	enter := []string{"nsenter", "--all", "--root", "--wd", "--target", m.systemd(), "/bin/sh", "-ec", command}
	out, err := processes.Command("", enter...)
	require.NoError(m, err)
	return out
}

// upgrade installs the package again, which restarts the server.
func (m *machine) upgrade() {
	m.Helper()
	const server = "systemctl show --property MainPID --value zabkeeper"
	before := m.run(server)
	m.run("dpkg --install /opt/zabkeeper.deb")
	if after := m.run(server); after == before {
		m.Errorf("after the upgrade, %s still runs the old server, process %s", m.root, after)
	}
}

// moveLog does what docs/operate/installing.md says about a separate disk for the log.
func (m *machine) moveLog() {
	m.Helper()
	m.run(`
systemctl stop zabkeeper
install -d -o zabkeeper /disk2/zabkeeper
mv /var/lib/zabkeeper/log /disk2/zabkeeper
ln -s /disk2/zabkeeper/log /var/lib/zabkeeper/log
systemctl start zabkeeper
`)
}

func (m *machine) reboot() {
	m.Helper()
	m.shutDown()
	m.boot()
}

// secret is what 'openssl rand -hex 32' printed.
const secret = "5d0c6a7b1f5e0c2f9a3e4b6d8c7a9f1e2d3c4b5a69788796a5b4c3d2e1f00f1e"

// configureScript is what README.md, docs/operate/installing.md and docs/operate/certificates.md tell people to do on every machine.
const configureScript = `
dpkg --install /opt/zabkeeper.deb
systemctl enable --now zabkeeper
cat >>/etc/zabkeeper/server.toml <<END
nodes = "nodes.txt"

[server_tls]
enabled = true
secret_file = "/etc/zabkeeper/secret"
END
echo ` + secret + ` | install -m 640 -g zabkeeper /dev/stdin /etc/zabkeeper/secret
systemctl restart zabkeeper
`

// newServer boots a Debian, and installs and starts the server there. Like many databases, it has a disk of its own for the
// data.
func newServer(t *testing.T, id int, enter []string, debian, packaged, table string) *machine {
	t.Helper()
	m := newMachine(t, strconv.Itoa(id), []string{debian}, enter, "--bind", t.TempDir()+":/var/lib/zabkeeper")
	processes.Must(t, "cp", packaged, filepath.Join(m.root, "opt/zabkeeper.deb"))
	require.NoError(t, os.Mkdir(filepath.Join(m.root, "etc/zabkeeper"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(m.root, "etc/zabkeeper/nodes.txt"), []byte(table), 0o644))
	m.run(configureScript)
	return m
}

// newServers starts a cluster with one machine for each package, and returns their client addresses too.
func newServers(t *testing.T, packages ...string) (machines []*machine, addresses []string) {
	t.Helper()
	system := debian(t)
	space := network.NewNamespaces(t, len(packages), false)
	var table strings.Builder
	for i, s := range space.Specs() {
		fmt.Fprintf(&table, "%d %s %d %d %d\n", i+1, s.Host, s.Ports[0], s.Ports[1], s.Ports[2])
		addresses = append(addresses, fmt.Sprintf("%s:%d", s.Host, s.Ports[2]))
	}
	for i, packaged := range packages {
		machines = append(machines, newServer(t, i+1, space.Enter(i+1), system, packaged, table.String()))
	}
	return machines, addresses
}

func awaitServing(t *testing.T, address string) {
	t.Helper()
	processes.Eventually(t, address+" serves", func() bool {
		_, err := processes.Run("status", "--local", address)
		return err == nil
	})
}

// TestMachines installs the package on three machines that systemd runs. Under load, it installs the package again on
// one after the other, as for an upgrade, and reboots them. No session is lost.
func TestMachines(t *testing.T) {
	processes.NeedProgram(t, "debootstrap")
	processes.NeedProgram(t, "systemd-nspawn")
	network.Need(t)
	packaged := packageOf(t, buildPackages(t), "deb")
	machines, addresses := newServers(t, packaged, packaged, packaged)
	stop := keepWriting(t, addresses)

	// Despite systemd's sandbox, the server must recognize root on its own machine as an operator.
	machines[0].run("zabkeeper node invite --server " + addresses[0])

	for _, interrupt := range []func(*machine){(*machine).moveLog, (*machine).upgrade, (*machine).reboot} {
		for i, m := range machines {
			interrupt(m)
			awaitServing(t, addresses[i])
		}
	}
	stop()
}

// keepWriting changes a znode of a session until the returned function is called, which reports an error if a write or the session is lost.
func keepWriting(t *testing.T, addresses []string) (stop func()) {
	t.Helper()
	conn := processes.Connect(t, client.Options{Servers: addresses, SessionTimeout: 40 * time.Second})
	session := conn.SessionID()
	_, err := conn.Create(t.Context(), "/here", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	written := make(chan int)
	ctx, end := context.WithCancel(t.Context())
	go func() {
		n := 0
		for ctx.Err() == nil {
			if _, err := conn.Set(ctx, "/here", []byte(strconv.Itoa(n)), client.AnyVersion); err == nil {
				n++
			}
		}
		written <- n
	}()
	return func() {
		t.Helper()
		end()
		n := <-written
		stat, found, err := conn.Exists(t.Context(), "/here")
		if err != nil || !found || conn.SessionID() != session || int(stat.Version) < n {
			t.Errorf("after %d writes in session %x, session %x has version %d of the node: %v, %v", n, session,
				conn.SessionID(), stat.Version, found, err)
		}
		t.Logf("%d writes", n)
	}
}
