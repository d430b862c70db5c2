package installing

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// withLogins adds the logins that the manual's commands need on a cluster that requires them. --auth replaces
// $ZABKEEPER_AUTH, so a digest user has to add its password in the shell.
var withLogins = strings.NewReplacer(
	"backup restore", "backup restore --auth sasl:backup:change-me",
	"zabkeeper node invite --cert tls/client.pem --auth digest:super:", "create_as_super ",
)

// operator follows the manual's procedures on the tutorial's cluster, and runs the trials of testdata/operator.sh there.
type operator struct {
	*reader
	procedures map[string]string
	off        string // the address of the machine that is off, if any
}

func newOperator(r *reader, procedures map[string]string) *operator {
	o := &operator{reader: r, procedures: procedures}
	r.start()
	o.must(". systemtest/installing/testdata/operator.sh")
	return o
}

func (o *operator) must(commands string) string {
	o.Helper()
	status, output := o.session.enter(commands, false)
	printed := readOutput(o.session, output)
	if status != 0 || o.Failed() {
		o.Fatalf("%s\nexit status %d:\n%s", commands, status, printed)
	}
	return printed
}

// try runs trials, each of which ends at its first command that fails.
func (o *operator) try(trials ...string) {
	o.Helper()
	for _, trial := range trials {
		o.Log(trial)
		o.must(`(set -eE; trap 'echo "line $LINENO has failed: $BASH_COMMAND"' ERR; ` + trial + `)`)
	}
}

// perform follows procedures, which must succeed, and leave all servers closed to strangers.
func (o *operator) perform(names ...string) {
	o.Helper()
	for _, name := range names {
		o.page = "procedure " + name
		o.Log(o.page)
		all := blocks(withLogins.Replace(o.procedures[name]))
		for i := range all {
			if o.read(all[i : i+1]); o.Failed() { // the later procedures would wait in vain
				o.FailNow()
			}
		}
		o.checkStrangers()
	}
}

// checkStrangers tries every server that runs.
func (o *operator) checkStrangers() {
	o.Helper()
	checked := 0
	for host, server := range o.servers {
		if host != o.off && strings.TrimSpace(server.run("systemctl is-active zabkeeper || true")) == "active" {
			o.try("refuses_strangers " + host)
			checked++
		}
	}
	require.GreaterOrEqual(o, checked, 2)
}

// without calls do while a machine is off.
func (o *operator) without(host string, do func()) {
	o.Helper()
	o.must("ssh -O exit " + host + " || true") // the shared connection would outlive the machine
	server := o.servers[host]
	server.shutDown()
	o.off = host
	defer func() {
		o.off = ""
		server.boot()
		server.run(awaitBoot)
	}()
	do()
}

// setUp follows the tutorial, and adds an application, required logins and a continuous backup.
func (o *operator) setUp(tutorial string) {
	installation := section(o.T, tutorial, "Install it")
	creation := slices.IndexFunc(installation, func(b block) bool { return strings.HasPrefix(b.lines[0], "ansible-playbook") })
	o.read(installation[:creation])
	o.try("reports_a_loopback_name", "preview_creates_nothing")
	o.read(installation[creation:])
	o.read(section(o.T, tutorial, "The first backup"))
	o.try("second_run_changes_nothing")

	before := o.must("processes")
	o.read(blocks(o.procedures["new application"]))
	require.Equal(o, before, o.must("processes"), "a new application needs no restart")

	o.try("require_logins")
	o.must("export ZABKEEPER_AUTH=sasl:app:pw")
	o.perform("backup login")
}

func (o *operator) changeSettings() {
	o.try(
		"preview_shows_no_secret",
		"refuses_mistakes_in_files",
		"refuses_another_clusters_data",
		"reports_edits_on_servers",
		"limit_changes_one_server",
		"waits_for_a_leader",
		"give_sidecar_a_login",
	)
	o.perform("sidecar")
	o.try("finishes_after_interrupt", "stops_at_a_server_that_stays_down")
	o.without("10.0.0.2", func() {
		o.try("changes_passwords_without_a_machine")
		o.perform("revoke tokens")
	})
	o.try("serves_the_machine_that_is_back")

	before := o.must("processes")
	o.perform("secrets", "passwords")
	require.Equal(o, before, o.must("processes"), "certificates and passwords need no restart")
}

// wayBack exchanges the two hosts of server 3. Both its move and its replacement start from the tutorial's host, so the test uses the
// second to undo the first.
var wayBack = strings.NewReplacer("10.0.0.3", "10.0.0.4", "10.0.0.4", "10.0.0.3")

func (o *operator) changeMembers() {
	o.perform("add a row", "remove a row")
	o.try("join_by_command", "takes_over_a_joined_server")
	o.without("10.0.0.15", func() { o.try("replaces_a_disk_beside_a_dead_observer") })
	o.must("on 10.0.0.15 'systemctl disable --now zabkeeper'")

	o.try("mount_data_disk 10.0.0.4")
	o.perform("move")
	o.try("on 10.0.0.3 'rm -r /var/lib/zabkeeper'", "mount_data_disk 10.0.0.3")
	o.procedures["replace a machine"] = wayBack.Replace(o.procedures["replace a machine"])
	o.perform("replace a machine", "weights")
}

func (o *operator) recoverFromDisasters() {
	o.perform("any moment")
	o.try("nothing_is_lost", "replaces_lost_certificates", "recovery_checks_first")
	o.perform("new cluster")
	o.try("repeated_recovery_changes_nothing")
	o.without("10.0.0.2", func() {
		o.try("recovers_a_second_disaster")
		o.checkStrangers()
	})
}

// TestSecuredCluster runs the tutorial's cluster with Debian's Ansible, as a user with sudo. While one client writes and another
// holds a lock, it follows the manual's procedures, makes mistakes, and switches machines off. The restores at the end lose no
// write either, whether from a data directory or from the backups.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	needMachines(t)
	tutorial, procedures := readFile(t, "../../"+firstCluster), proceduresOfManual(t)
	text := tutorial + strings.Join(slices.Collect(maps.Values(procedures)), "") + readFile(t, "testdata/operator.sh")
	r := readerOf(t, "", "procedures", text)
	r.newestAnsible = *newestAnsible
	o := newOperator(r, procedures)

	o.setUp(tutorial)
	o.try("use_log_disk 10.0.0.1", "start_clients")
	o.changeSettings()
	o.changeMembers()
	o.try("fail_to_replace_the_ca")
	o.perform("leaked key")
	o.try("old_keys_are_locked_out", "undo_subtree", "stop_clients")
	o.recoverFromDisasters()
	o.try("nothing_has_a_secret 1 3")
}

// setUpLastRelease follows the last release's tutorial with its package. Afterwards the cluster's folder has today's package, and
// the old one in the folder 'old'.
func (o *operator) setUpLastRelease(tutorial string, sections ...string) {
	old := releases.Package(o.T, o.release)
	processes.Must(o.T, "cp", old, filepath.Join(o.session.root, "opt"))
	o.must("mv bin/packages bin/todays && mkdir bin/packages && mv /opt/" + filepath.Base(old) + " bin/packages")
	for _, heading := range sections {
		o.read(section(o.T, tutorial, heading))
	}
	o.must("mkdir old && mv ./*.deb old && cp ~/zabkeeper/bin/todays/*.deb . && dpkg -i ./*.deb")
}
