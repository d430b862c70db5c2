package installing

import (
	"path/filepath"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// firstWithCollection is the first release with the Ansible collection. Its tutorial keeps the cluster's folder in the clone.
const firstWithCollection = "0.14.0"

const loadSafeguards = ". systemtest/installing/testdata/safeguards.sh"

// TestSafeguards upgrades a cluster that the first collection has set up, and rolls it back at the end. In between, it uses the
// playbooks in ways that must be refused, or must lead to a question or a warning.
func TestSafeguards(t *testing.T) {
	t.Parallel()
	needMachines(t)
	old := releases.Package(t, firstWithCollection)
	page := releases.Files(t, firstWithCollection, manualPage)[firstCluster]
	r := readerOf(t, firstWithCollection, "safeguards", page+readFile(t, "testdata/safeguards.sh"))
	r.newestAnsible = *newestAnsible
	o := newOperator(r, nil)
	o.must(loadSafeguards)

	processes.Must(t, "cp", old, filepath.Join(r.session.root, "opt"))
	o.must("mv bin/packages bin/todays && mkdir bin/packages && mv /opt/" + filepath.Base(old) + " bin/packages")
	r.read(section(t, page, "Install it"))
	o.must("mv bin/packages old && mv bin/todays bin/packages && dpkg -i bin/packages/*.deb")
	o.try(
		"upgrades_without_a_question "+firstWithCollection,
		"shows_warnings",
		"refuses_a_busy_machine",
		"asks_before_sharing_the_ca",
		"asks_before_replacing_a_missing_ca",
		"refuses_a_renewal_without_the_key",
		"fails_while_backups_fail",
		"works_with_vault",
		"refuses_useless_restore_flags",
		"asks_before_setting_a_cluster_back",
		"marks_only_the_restored_voter",
		"rolls_back_without_a_question "+firstWithCollection,
	)
}

// TestCollectionInstallsRPM runs the collection with the .rpm. The machine is a Debian with rpm, which is its own server.
func TestCollectionInstallsRPM(t *testing.T) {
	t.Parallel()
	needMachines(t)
	processes.NeedProgram(t, "rpmbuild")
	r := readerOf(t, "", "collection-rpm", "sudo dpkg -i") // this text keeps the package's files off the machine
	r.newestAnsible = *newestAnsible
	o := newOperator(r, nil)
	o.must(loadSafeguards)
	for _, b := range blocks(readFile(t, "../../"+firstCluster)) {
		if filepath.Ext(b.file) == ".toml" {
			r.write(b)
		}
	}
	o.try("installs_the_rpm")
}
