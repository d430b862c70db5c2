package installing

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	firstCluster            = "docs/first-cluster.md"
	releasedTroubleshooting = "docs/troubleshooting.md"
)

// pagesWithOtherTests cannot be followed on one empty machine.
var pagesWithOtherTests = []string{firstCluster, releasedTroubleshooting}

var manualPage = regexp.MustCompile(`^(README|docs/([a-z]+/)?[a-z-]+)\.md$`)

func needMachines(t *testing.T) {
	t.Helper()
	network.Need(t)
	for _, program := range []string{"systemd-nspawn", "debootstrap", "java", "promtool", "scp", "ansible-playbook"} {
		processes.NeedProgram(t, program)
	}
	buildPackages(t)
}

func readerOf(t *testing.T, version, page, text string) *reader {
	return &reader{T: t, page: version + "/" + page, text: text, release: version, skipped: make([]atomic.Int64, len(notRunnable))}
}

// TestPagesOfReleases follows the last release's manual with today's program. It leaves out a page if today's version of it, which
// TestPages follows, has all its steps.
func TestPagesOfReleases(t *testing.T) {
	t.Parallel()
	needMachines(t)
	version := releases.Last(t)
	for page, text := range releases.Files(t, version, manualPage) {
		text := withoutProcedures(text)
		if slices.Contains(pagesWithOtherTests, page) || isSubsequence(stepsOf(text), stepsOf(todaysVersionOf(t, page))) {
			continue
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			r := readerOf(t, version, page, text)
			for _, d := range releases.Accepted(releases.Page) {
				if d.Name == page {
					r.leftOut = append(r.leftOut, regexp.MustCompile(d.Text))
				}
			}
			r.read(blocks(text))
		})
	}
}

// TestTroubleshootingOfReleases: these commands need the problems that other tests cause for today's pages. So today's pages must
// still have them, with the same output.
func TestTroubleshootingOfReleases(t *testing.T) {
	t.Parallel()
	var todays []string
	for _, page := range pagesOfManual(t) {
		todays = append(todays, stepsOf(readFile(t, page))...)
	}
	version := releases.Last(t)
	for _, step := range stepsOf(releases.Files(t, version, manualPage)[releasedTroubleshooting]) {
		accepted := slices.ContainsFunc(releases.Accepted(releases.Page), func(d releases.Difference) bool {
			return d.Name == releasedTroubleshooting && regexp.MustCompile(d.Text).MatchString(step)
		})
		if !accepted && !slices.Contains(todays, step) {
			t.Errorf("%s of %s has %q, which no page has now; bring it back, or accept the difference", releasedTroubleshooting, version, step)
		}
	}
}

// todaysVersionOf returns today's text of a release's page, in whichever folder it is now. It is empty if the page was removed.
func todaysVersionOf(t *testing.T, page string) string {
	t.Helper()
	for _, today := range append(pagesOfManual(t), "../../README.md") {
		if filepath.Base(today) != filepath.Base(page) {
			continue
		}
		text, err := os.ReadFile(today)
		require.NoError(t, err)
		return string(text)
	}
	return ""
}

// stepsOf returns the files that a page's reader writes, and the commands with what they print.
func stepsOf(page string) (steps []string) {
	all := blocks(page)
	for i, b := range all {
		if b.file != "" {
			steps = append(steps, fmt.Sprint(b.file, b.lines))
		}
		if !b.isShell() {
			continue
		}
		for _, c := range commandsAt(all, i) {
			if runsElsewhere(c) {
				continue
			}
			steps = append(steps, c.text)
			for _, line := range c.shown {
				steps = append(steps, linePattern(strings.TrimSpace(line)).String())
			}
		}
	}
	return steps
}

// runsElsewhere reports whether a reader skips a command.
func runsElsewhere(c command) bool {
	for _, e := range notRunnable {
		if e.commands.MatchString(c.text) {
			return true
		}
	}
	return false
}

// isSubsequence reports whether all has the steps, in their order.
func isSubsequence(steps, all []string) bool {
	for _, step := range steps {
		i := slices.Index(all, step)
		if i < 0 {
			return false
		}
		all = all[i+1:]
	}
	return true
}

// section returns the blocks below a heading.
func section(t *testing.T, page, heading string) []block {
	t.Helper()
	_, rest, found := strings.Cut(page, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", firstCluster, heading)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return blocks(text)
}

// workThroughUpgrade starts clients of the old version: one holds a lock, and one writes and notes what was acknowledged. From now on, each
// server is killed before its package is installed, and once more after that.
const workThroughUpgrade = `
cp /usr/bin/zabkeeper /root/old-zabkeeper
/root/old-zabkeeper create /load
/root/old-zabkeeper lock --session-timeout 40s /held -- sh -c ': >holds; until test -e upgraded; do sleep 0.1; done' &
holder=$!
(i=0; until test -e upgraded; do /root/old-zabkeeper create /load/$((++i)) && echo $i >>acknowledged; done; true) &
writer=$!
until test -e holds -a -s acknowledged; do sleep 0.1; done
count_backups() { ssh root@10.0.0.1 zabkeeper backup list "$@" /backups | grep -c ^/backups; }
earlier_backups=$(count_backups)
ssh() {
	test "$2" = dpkg || { command ssh "$@"; return; }
	command ssh "$1" "systemctl kill --signal KILL zabkeeper; ${*:2} && systemctl start zabkeeper && systemctl kill --signal KILL zabkeeper"
}
rm -r bin/packages && mv bin/todays bin/packages
`

const upgradeByHand = `
dpkg -i bin/packages/*.deb
for n in 1 2 3; do
	scp bin/packages/*.deb root@10.0.0.$n:zabkeeper.deb
	until zabkeeper status 10.0.0.$n:2181 --may-stop $n; do sleep 1; done
	ssh root@10.0.0.$n dpkg -i zabkeeper.deb
done
`

// afterUpgrade fails unless the clients have lost nothing, and all servers and the backups run today's program.
const afterUpgrade = `
check() {
	version=$(zabkeeper --version | grep -oE '[0-9]+[.][0-9]+[.][0-9]+' | head -n 1)
	until test "$(zabkeeper status | grep -E 'leader|follower' | grep -cF " $version")" = 3; do sleep 0.2; done
	: >upgraded
	wait $holder || { echo "the lock was lost"; return 1; }
	wait $writer
	zabkeeper cli sync /load && zabkeeper ls /load >stored || return
	if grep -vxFf stored acknowledged; then echo "these acknowledged writes are lost"; return 1; fi
	ssh root@10.0.0.1 'cmp /usr/bin/zabkeeper /proc/$(systemctl show --property MainPID --value zabkeeper-backup)/exe' || return
	until test "$(count_backups --max-age 1h)" = $((earlier_backups + 1)); do sleep 0.2; done
}
check
`

// TestUpgradeOfPackages sets up a cluster with the package and the page of the last release, and upgrades it to today's package by hand,
// under load and with kills. TestSafeguards uses the playbook.
func TestUpgradeOfPackages(t *testing.T) {
	t.Parallel()
	needMachines(t)
	version := releases.Last(t)
	old := releases.Package(t, version)
	page := releases.Files(t, version, manualPage)[firstCluster]
	r := readerOf(t, version, firstCluster, page)
	r.start()
	must := func(commands string) {
		t.Helper()
		if status, output := r.session.enter(commands, false); status != 0 || t.Failed() {
			t.Fatalf("%s\nexit status %d:\n%s", commands, status, readOutput(r.session, output))
		}
	}
	processes.Must(t, "cp", old, filepath.Join(r.session.root, "opt"))
	must("mv bin/packages bin/todays && mkdir bin/packages && mv /opt/" + filepath.Base(old) + " bin/packages")
	must("clone=$PWD")
	r.read(section(t, page, "Install it"))
	r.read(section(t, page, "The first backup"))
	must(`cd "$clone"`) // some tutorials move to a folder of the cluster
	must(workThroughUpgrade)
	must(upgradeByHand)
	must(afterUpgrade)
	r.read(section(t, page, "The first restore"))
}
