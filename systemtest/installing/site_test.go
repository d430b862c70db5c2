package installing

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// host is a machine that starts in a moment, because it boots nothing: it has its own network, processes and files, and scripts in
// place of systemctl and journalctl.
type host struct {
	t       *testing.T
	name    string
	root    string // its files, as this process sees them
	initPID string // the ID of its first process
	env     []string
}

// home is the directory in which commands run on every host. It starts empty.
const home = "/home"

// hostScript becomes a host's first process. Its arguments are an empty directory and the program.
const hostScript = `set -e
mount -t tmpfs none "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay none -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
cd "$1/root"
mount -t proc none proc
mount --rbind /dev dev
mount --rbind /sys sys
mkdir -p etc/zabkeeper etc/systemd/system
for own in etc/zabkeeper etc/systemd/system usr/local/bin home root run; do mount -t tmpfs none $own; done
mount -t tmpfs -o size=200m none var/lib
touch usr/local/bin/zabkeeper
mount --bind "$2" usr/local/bin/zabkeeper
exec chroot . bash -c 'touch /run/host-is-up; while true; do sleep 3600; done'
`

// systemctl runs the command of a unit, with its limit of open files. It restarts nothing by itself.
const systemctl = `#!/bin/bash
unit=/etc/systemd/system/$2.service
if [ "$1" = reload ]; then
	kill -HUP "$(cat /run/$2.pid)"
	exit
fi
if [ "$1" != start ] && kill "$(cat /run/$2.pid)"; then
	while kill -0 "$(cat /run/$2.pid)" 2>/dev/null; do sleep 0.05; done
fi
if [ "$1" != stop ]; then
	files=$(sed -n 's/^LimitNOFILE=//p' $unit)
	ulimit -n "${files:-1024}" 2>/dev/null # unless it is above this machine's limit
	$(sed -n 's|^ExecStart=.*/bin/||p' $unit) >>/run/$2.log 2>&1 </dev/null &
	echo $! >/run/$2.pid
fi
`

const journalctl = `#!/bin/sh
cat /run/$2.log
`

func newHost(t *testing.T, name string, enterNetwork []string) *host {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "files"), 0o755))
	command := slices.Concat(enterNetwork, []string{"unshare", "--mount", "--pid", "--fork", "--kill-child",
		"sh", "-c", hostScript, "sh", filepath.Join(dir, "files"), processes.Binary})
	p, err := process.Start(exec.Command(command[0], command[1:]...), filepath.Join(dir, "log"))
	require.NoError(t, err)
	t.Cleanup(p.Kill) // and with it all processes of the host
	h := &host{t: t, name: name}
	processes.Eventually(t, name+" is up", func() bool {
		if p.Ended() {
			t.Fatalf("%s: %s", name, p.LogTail())
		}
		h.initPID = strings.Join(childrenOf(strconv.Itoa(p.PID())), "")
		h.root = "/proc/" + h.initPID + "/root"
		_, err := os.Stat(h.root + "/run/host-is-up")
		return err == nil
	})
	h.write("/usr/local/bin/systemctl", systemctl)
	h.write("/usr/local/bin/journalctl", journalctl)
	return h
}

func childrenOf(pid string) []string {
	children, _ := os.ReadFile("/proc/" + pid + "/task/" + pid + "/children") // none if it has ended
	return strings.Fields(string(children))
}

// try runs a command in the host's home directory.
func (h *host) try(command string) (string, error) {
	return processes.Command("", slices.Concat(
		[]string{"nsenter", "--net", "--mount", "--pid", "--root", "--wd", "--target", h.initPID},
		[]string{"env", "-i", "HOME=" + home, "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, h.env,
		[]string{"bash", "-o", "pipefail", "-ec", "cd; " + command})...)
}

func (h *host) run(command string) string {
	h.t.Helper()
	out, err := h.try(command)
	if err != nil {
		h.t.Fatalf("%s: %v", h.name, err)
	}
	return strings.TrimSpace(out)
}

// background starts a command that runs until the end of the test, and returns its process ID on the host.
func (h *host) background(command string) string {
	h.t.Helper()
	return h.run("(" + command + ") </dev/null >>/run/background.log 2>&1 & echo $!")
}

func (h *host) read(file string) string {
	text, _ := os.ReadFile(h.root + file) // a missing file is empty
	return string(text)
}

func (h *host) write(file, text string) {
	h.t.Helper()
	require.NoError(h.t, os.WriteFile(h.root+file, []byte(text), 0o700))
}

func (h *host) log() string { return h.read("/run/zabkeeper.log") }

func (h *host) signalServer(name string) {
	h.t.Helper()
	h.run("kill -" + name + " $(cat /run/zabkeeper.pid)")
}

// serverPID returns the server's process ID outside the host.
func (h *host) serverPID() int {
	h.t.Helper()
	for _, pid := range childrenOf(h.initPID) {
		if command, _ := os.ReadFile("/proc/" + pid + "/cmdline"); strings.HasPrefix(string(command), "zabkeeper\x00serve") {
			n, _ := strconv.Atoi(pid) // the kernel has written it
			return n
		}
	}
	h.t.Fatalf("%s runs no server", h.name)
	return 0
}

// site is the cluster of first-cluster.md, and the machine of the page's reader at 10.0.0.7, whose commands use TLS.
type site struct {
	servers     map[int]*host
	workstation *host
	files       map[string]string // that the page writes, by name
	spare       []string          // a command that runs a program at 10.0.0.4, where no machine is yet
}

// siteChanges are where a site differs from the page.
type siteChanges struct {
	settings string            // come before the page's
	replace  *strings.Replacer // in settings and units
}

// siteSettings keep the files of the log small, because the hosts' disks are in memory.
const siteSettings = "segment_bytes = 1048576\n"

// siteTable is the node table that Ansible writes for the page's inventory.
const siteTable = `1 10.0.0.1 7101 7201 2181
2 10.0.0.2 7101 7201 2181
3 10.0.0.3 7101 7201 2181
`

// backupService returns the unit that Ansible installs on server 1 of an inventory.
func backupService(t *testing.T, inventory string) string {
	t.Helper()
	flags := regexp.MustCompile(`zabkeeper_backup="(.+)"`).FindStringSubmatch(inventory)
	require.NotNil(t, flags)
	unit := readFile(t, collection+"/playbooks/templates/zabkeeper-backup.service.j2")
	return strings.NewReplacer("{{ zabkeeper_backup }}", flags[1], "{{ zk_me.clients }}", "10.0.0.1:2181").Replace(unit)
}

// exports finds the variables that a page sets.
var exports = regexp.MustCompile(`(?m)^export (.*)$`)

func newSite(t *testing.T, changes siteChanges) *site {
	page := readFile(t, "../../"+firstCluster)
	files := map[string]string{"zabkeeper.service": readFile(t, "../../packaging/zabkeeper.service"), "nodes.txt": siteTable}
	for _, b := range blocks(page) {
		files[b.file] += strings.Join(b.lines, "\n") + "\n"
	}
	files["zabkeeper-backup.service"] = backupService(t, files["hosts"])
	files["cluster.toml"] = "data = \"/var/lib/zabkeeper\"\n" + siteSettings + changes.settings + "\n" + files["cluster.toml"]
	if changes.replace != nil {
		for name, text := range files {
			files[name] = changes.replace.Replace(text)
		}
	}

	enterNetworks := network.Apart(t, "10.0.0.7/24", "10.0.0.1/24", "10.0.0.2/24", "10.0.0.3/24", "10.0.0.4/24")
	s := &site{workstation: newHost(t, "the reader's machine", enterNetworks[0]), servers: map[int]*host{}, files: files,
		spare: enterNetworks[4]}
	s.workstation.write(home+"/nodes.txt", files["nodes.txt"])
	s.workstation.run("zabkeeper cert --nodes nodes.txt --dir tls --client admin,client")
	for _, line := range exports.FindAllStringSubmatch(page, -1) {
		s.workstation.env = append(s.workstation.env, strings.Fields(strings.ReplaceAll(line[1], "$PWD", home))...)
	}
	for n := 1; n <= 3; n++ {
		s.servers[n] = s.setUpServer(t, n, enterNetworks[n])
	}
	for _, h := range s.servers {
		h.run("systemctl start zabkeeper")
	}
	return s
}

// setUpServer returns a new machine for server n, with the node table and the certificate that the reader has now.
func (s *site) setUpServer(t *testing.T, n int, enterNetwork []string) *host {
	h := newHost(t, fmt.Sprintf("server %d", n), enterNetwork)
	h.write("/etc/zabkeeper/server.toml", s.files["cluster.toml"])
	h.write("/etc/zabkeeper/passwords.toml", s.files["passwords.toml"])
	h.write("/etc/zabkeeper/nodes.txt", s.workstation.read(home+"/nodes.txt"))
	h.write("/etc/zabkeeper/ca.pem", s.workstation.read(home+"/tls/ca.pem"))
	h.write("/etc/zabkeeper/server.pem", s.workstation.read(fmt.Sprintf("%s/tls/server-%d.pem", home, n)))
	for _, unit := range []string{"zabkeeper.service", "zabkeeper-backup.service"} {
		h.write("/etc/systemd/system/"+unit, s.files[unit])
	}
	t.Cleanup(func() {
		if log := h.log(); t.Failed() {
			t.Logf("the log of %s ends with:\n%s", h.name, log[max(0, len(log)-2000):])
		}
	})
	return h
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}
