package maintenance_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// chore is what an operator does while the server is stopped. None destroys the only copy of a write.
type chore struct {
	name string
	do   func(*machine)
}

// choresOfEarlierRelease are those after which 0.7.0 starts.
var choresOfEarlierRelease = []chore{
	{"copy both directories", func(m *machine) { m.transferBoth(m, m.copier()...) }},
	{"copy the data directory", func(m *machine) { m.transferData(m, m.copier()...) }},
	{"copy dataLogDir", func(m *machine) { m.transferLog(m, m.copier()...) }},
	{"name an empty dataLogDir", (*machine).nameEmptyLogDir},
	{"drop dataLogDir", func(m *machine) { m.logDir = "" }},
	{"change the kind of settings", (*machine).changeStyle},
}

var chores = append([]chore{
	{"move both directories", func(m *machine) { m.move(m.transferBoth) }},
	{"move the data directory", func(m *machine) { m.move(m.transferData) }},
	{"move dataLogDir", func(m *machine) { m.move(m.transferLog) }},
	{"copy the data directory without links", (*machine).copyWithoutLinks},
	{"link the data directory", func(m *machine) { m.link(m.Data) }},
	{"link dataLogDir", func(m *machine) { m.link(m.logDir) }},
	{"link the log", func(m *machine) { m.link(m.Data + "/log") }},
	{"link the snapshots", func(m *machine) { m.link(m.Data + "/snap") }},
	{"name the targets of links", (*machine).nameTargets},
	{"name an earlier dataLogDir", (*machine).nameEarlierLogDir},
	{"delete the old disks", (*machine).deleteOldDisks},
	{"follow the warnings", (*machine).followWarnings},
	{"follow the warnings", (*machine).followWarnings},
}, choresOfEarlierRelease...)

func (m *machine) copier() []string {
	return []string{"cp", []string{"-aH", "-RH", "-RL"}[m.random.IntN(3)]}
}

// transferData copies or moves the data directory to a new disk of a machine, and edits that machine's settings.
func (m *machine) transferData(to *machine, tool ...string) {
	old, place := m.Data, to.newPlace()
	m.command(append(tool, old, place)...)
	to.Data = place
	if isIn(m.logDir, old) {
		to.logDir = place + strings.TrimPrefix(m.logDir, old)
	}
}

// transferLog is transferData for a dataLogDir outside of the data directory.
func (m *machine) transferLog(to *machine, tool ...string) {
	if m.logDir == "" || isIn(m.logDir, m.Data) {
		return
	}
	place := to.newPlace()
	m.command(append(tool, m.logDir, place)...)
	to.logDir = place
}

func (m *machine) transferBoth(to *machine, tool ...string) {
	m.transferData(to, tool...)
	m.transferLog(to, tool...)
}

// copyWithoutLinks does what 'rsync -r' does, if the settings say where the log is.
func (m *machine) copyWithoutLinks() {
	if m.hasLogDisk() {
		m.transferData(m, "cp", "-aH")
		m.command("unlink", m.Data+"/log")
	}
}

// move moves directories. If a link leads into them that no setting explains, only the operator knows where it must lead now.
func (m *machine) move(transfer func(*machine, ...string)) {
	log, _ := os.Readlink(m.Data + "/log")
	data, logDir := m.Data, m.logDir
	transfer(m, "mv")
	if _, err := os.Stat(m.Data + "/log"); err == nil || isIn(log, logDir+"/zabkeeper") {
		return
	}
	require.False(m.t, m.tryStart(), "the server starts without its log")
	m.command("ln", "-sfn", strings.Replace(log, data, m.Data, 1), m.Data+"/log")
}

// clone copies the directories to another machine with the same file system. Its settings name only the copies.
func (m *machine) clone() *machine {
	trial := newMachine(m.t, m.ID, processes.Loopback(m.t, 1), m.random.Int())
	trial.style = m.style
	trial.logDir = ""
	m.transferBoth(trial, m.copier()...)
	return trial
}

func (m *machine) nameEmptyLogDir() {
	m.style = byZooCfg
	m.logDir = m.newPlace()
	if m.random.IntN(4) == 0 {
		m.logDir = m.Data + []string{"", "/txn"}[m.random.IntN(2)]
	}
	require.NoError(m.t, os.MkdirAll(m.logDir, 0o750))
}

func (m *machine) nameEarlierLogDir() {
	logs, err := filepath.Glob(m.Dir + "/*/*/zabkeeper")
	require.NoError(m.t, err)
	if len(logs) > 0 {
		m.style = byZooCfg
		m.logDir = filepath.Dir(logs[m.random.IntN(len(logs))])
	}
}

func (m *machine) nameTargets() {
	m.Data = resolved(m.Data)
	if m.logDir != "" {
		m.logDir = resolved(m.logDir)
	}
}

func (m *machine) changeStyle() {
	m.style = (m.style + 1 + m.random.IntN(2)) % 3
	m.logDir = ""
}

// link moves a directory to a new disk, and leaves a link to it.
func (m *machine) link(dir string) {
	if dir == "" {
		return
	}
	place := m.newPlace()
	m.command("mv", resolved(dir), place)
	m.command("ln", "-sfn", place, dir)
}

// deleteOldDisks deletes all disks that neither the settings nor the server name.
func (m *machine) deleteOldDisks() {
	if m.shownLog == "" {
		return
	}
	needed := append(m.placesInUse(), m.Data, m.shownLog, m.logDir, resolved(m.logDir))
	disks, err := filepath.Glob(m.Dir + "/*")
	require.NoError(m.t, err)
	for _, disk := range disks {
		if !slices.ContainsFunc(needed, func(place string) bool { return isIn(place, disk) }) {
			m.command("rm", "-r", disk)
		}
	}
}

func (m *machine) followWarnings() {
	warnings, _ := m.check()
	command := advice.FindStringSubmatch(warnings)
	if command == nil {
		return
	}
	m.command("sh", "-c", command[1])
	_, _ = processes.Command("", "sh", "-c", command[1]) // a second run may fail, but must do no harm
	warnings, err := m.check()
	require.NoError(m.t, err)
	require.NotRegexp(m.t, advice, warnings, "the advice has not helped")
}
