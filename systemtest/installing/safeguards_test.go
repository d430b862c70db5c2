package installing

import (
	"path/filepath"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const loadSafeguards = ". systemtest/installing/testdata/safeguards.sh"

// TestSafeguards has the newest Ansible upgrade a cluster that the last release has set up, and roll it back, while clients work. It also
// uses the playbooks in ways that must lead to a question or a warning.
func TestSafeguards(t *testing.T) {
	t.Parallel()
	needMachines(t)
	version := releases.Last(t)
	page := releases.Files(t, version, manualPage)[firstCluster]
	r := readerOf(t, version, "safeguards", page+readFile(t, "testdata/safeguards.sh"))
	r.newestAnsible = true
	o := newOperator(r, nil)
	o.must(loadSafeguards)

	o.setUpLastRelease(page, "Install it", "The first backup")
	o.try(
		"start_clients",
		"upgrades_without_a_question "+version,
		"second_run_changes_nothing",
		"reports_a_migrated_server",
		"fails_while_backups_fail",
		"works_with_vault",
		"rolls_back_without_a_question "+version,
		"stop_clients",
		"asks_before_setting_a_cluster_back",
		"marks_only_the_restored_voter",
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
