package installing

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/system/product"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// This file runs the playbooks without machines. Each host is this machine, and answers the survey with recorded facts.

const recordedNetwork = "127.0.0."

// facts are lines of what survey.sh prints.
type facts map[string]any

// recordedHost is a line of the inventory, and the state of its machine.
type recordedHost struct {
	at      int // the last part of its address
	id      int
	hasData bool // it is a running member
	isOff   bool
	facts   facts // what differs from that
}

func member(n int) recordedHost     { return recordedHost{at: n, id: n, hasData: true} }
func emptyHost(n int) recordedHost  { return recordedHost{at: n, id: n} }
func hostIsOff(n int) recordedHost  { return recordedHost{at: n, id: n, isOff: true} }
func (h recordedHost) name() string { return fmt.Sprint(recordedNetwork, h.at) }

func (h recordedHost) with(f facts) recordedHost {
	h.facts = f
	return h
}

func (h recordedHost) as(id int) recordedHost {
	h.id = id
	return h
}

const recordedSettings = `nodes = "nodes.txt"
include = "passwords.toml"
server_tls = {enabled = true, certificate = "server.pem", trusted = "ca.pem"}
tls = {required = true, certificate = "server.pem", trusted = "ca.pem"}
sasl.enabled = true
`

// firstChanges has the first task of each playbook that would change a machine, or read its data. The copies end there, so a refusal that
// is missing harms nothing, and lets the run succeed.
var firstChanges = map[string]string{
	"apply.yml":         "    - name: Change the servers that stay\n",
	"replace_ca.yml":    "    - name: Queue the servers\n",
	"recover.yml":       "- name: Start the servers\n",
	"tasks/recover.yml": "- name: Say what the recovery would do\n",
}

// recordedCluster is an operator's folder, with a copy of the playbooks that works below root instead of on machines.
type recordedCluster struct {
	*testing.T
	folder, root string
	ports        []int
	environment  []string
}

func newRecordedCluster(t *testing.T, hosts []recordedHost, members int) *recordedCluster {
	c := &recordedCluster{T: t, folder: t.TempDir(), root: t.TempDir(), ports: processes.FreePorts(t, 3)}
	c.environment = append(ansibleEnvironment(t), "ANSIBLE_FORKS=1", "PATH="+c.root+"/bin:"+os.Getenv("PATH")) // the hosts share root
	c.write("cluster.toml", recordedSettings)
	c.write("passwords.toml", "sasl.users.carol = 'carol-secret'\n")
	c.makeCertificates("tls", recordedNetwork, members)
	c.makePackage(`exec ` + processes.Binary + ` "$@"`)
	c.copyPlaybooks()
	c.writeProgram(c.root+"/bin/systemctl", `test "$1" = show && echo 0`)
	c.writeProgram(c.root+"/bin/no-ssh", "exit 255")

	inventory := fmt.Sprintf("[zabkeeper:vars]\nzabkeeper_package=*.deb\nzabkeeper_program=%s\nzabkeeper_ports=[%d,%d,%d]\n",
		processes.Binary, c.ports[0], c.ports[1], c.ports[2])
	inventory += "ansible_become=false\nansible_python_interpreter=/usr/bin/python3\n[zabkeeper]\n"
	for _, h := range hosts {
		connection := "ansible_connection=local"
		if h.isOff {
			connection = "ansible_ssh_executable=" + c.root + "/bin/no-ssh"
		}
		inventory += fmt.Sprintf("%s zabkeeper_id=%d %s\n", h.name(), h.id, connection)
		c.record(h, members)
	}
	c.write("hosts", inventory)
	return c
}

func (c *recordedCluster) path(name string) string { return filepath.Join(c.folder, name) }

func (c *recordedCluster) write(name, text string) {
	require.NoError(c, os.WriteFile(c.path(name), []byte(text), 0o600))
}

func (c *recordedCluster) remove(name string) { require.NoError(c, os.RemoveAll(c.path(name))) }

func (c *recordedCluster) writeProgram(path, script string) {
	processes.Must(c.T, "sh", "-c", `printf '#!/bin/sh\n%s\n' "$1" | install -D /dev/stdin "$0"`, path, script)
}

func (c *recordedCluster) makeCertificates(dir, network string, servers int) {
	table := ""
	for n := 1; n <= servers; n++ {
		table += fmt.Sprintf("%d %s%d 7101 7201 2181\n", n, network, n)
	}
	require.NoError(c, os.WriteFile(c.root+"/nodes.txt", []byte(table), 0o600))
	processes.Must(c.T, processes.Binary, "cert", "--nodes", c.root+"/nodes.txt", "--dir", c.path(dir), "--client", "admin,client")
}

// makePackage makes a package whose program is a shell script.
func (c *recordedCluster) makePackage(script string) {
	dir := c.TempDir()
	c.writeProgram(dir+"/usr/bin/zabkeeper", script)
	require.NoError(c, os.Mkdir(dir+"/DEBIAN", 0o755))
	control := "Package: zabkeeper\nVersion: " + product.SourceVersion() + "\nArchitecture: all\nMaintainer: none\nDescription: none\n"
	require.NoError(c, os.WriteFile(dir+"/DEBIAN/control", []byte(control), 0o644))
	processes.Must(c.T, "dpkg-deb", "--nocheck", "--build", dir, c.path("zabkeeper.deb"))
}

func (c *recordedCluster) copyPlaybooks() {
	var folders []string
	for _, folder := range []string{"/etc/zabkeeper", "/var/cache/zabkeeper", "/var/lib/zabkeeper", "/run/zabkeeper"} {
		folders = append(folders, folder, c.root+"/"+strings.ReplaceAll(folder[1:], "/", "-"))
	}
	belowRoot := strings.NewReplacer(folders...)
	require.NoError(c, fs.WalkDir(os.DirFS(collection), "playbooks", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.Mkdir(filepath.Join(c.root, name), 0o700)
		}
		text := belowRoot.Replace(readFile(c.T, filepath.Join(collection, name)))
		if change, has := firstChanges[strings.TrimPrefix(name, "playbooks/")]; has {
			require.Contains(c, text, change)
			text, _, _ = strings.Cut(text, change)
		}
		if entry.Name() == "survey.sh" {
			text = "cat " + c.root + `/"$1".json`
		}
		return os.WriteFile(filepath.Join(c.root, name), []byte(text), 0o600)
	}))
}

// record writes a machine's answer to the survey. The cluster has the servers 1 to members, and server 1 leads.
func (c *recordedCluster) record(h recordedHost, members int) {
	all := facts{
		"running": h.hasData, "enabled": h.hasData, "has_service": h.hasData, "runs_installed_program": h.hasData, "answers": h.hasData,
		"name_is_loopback": false, "has_cache": false, "restoring": false, "backup_enabled": false,
		"number": 0, "cluster": "", "trusted": "",
		"migrated": []string{}, "saved": []string{}, "rows": []string{}, "members": []facts{}, "files": facts{},
	}
	if h.hasData {
		var list []facts
		for n := 1; n <= members; n++ {
			role := "follower"
			if n == 1 {
				role = "leader"
			}
			list = append(list, facts{"number": n, "clients": fmt.Sprintf("%s%d:%d", recordedNetwork, n, c.ports[2]), "member": "voter", "role": role})
		}
		trusted := base64.StdEncoding.EncodeToString([]byte(readFile(c.T, c.path("tls/ca.pem"))))
		maps.Copy(all, facts{"number": h.at, "cluster": "c1", "trusted": trusted, "members": list})
	}
	maps.Copy(all, h.facts)
	text, err := json.Marshal(all)
	require.NoError(c, err)
	require.NoError(c, os.WriteFile(filepath.Join(c.root, h.name()+".json"), text, 0o600))
}

// encrypt puts files into Vault. The runs get the password.
func (c *recordedCluster) encrypt(names ...string) {
	c.write("vault", "a password")
	c.environment = append(c.environment, "ANSIBLE_VAULT_PASSWORD_FILE="+c.path("vault"))
	out, err := c.run("ansible-vault", append([]string{"encrypt"}, names...)...)
	require.NoError(c, err, out)
}

// play runs a playbook without a terminal.
func (c *recordedCluster) play(playbook string, flags []string) (output string, err error) {
	return c.run("ansible-playbook", slices.Concat([]string{"-i", "hosts", c.root + "/playbooks/" + playbook + ".yml"}, flags)...)
}

func (c *recordedCluster) run(program string, args ...string) (output string, err error) {
	command := exec.CommandContext(c.Context(), program, args...)
	command.Dir = c.folder
	command.Env = append(os.Environ(), c.environment...)
	out, err := command.CombinedOutput()
	return string(out), err
}

// files returns the contents of the operator's folder.
func (c *recordedCluster) files() map[string]string {
	contents := map[string]string{}
	require.NoError(c, filepath.WalkDir(c.folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			contents[path] = readFile(c.T, path)
		}
		return err
	}))
	return contents
}
