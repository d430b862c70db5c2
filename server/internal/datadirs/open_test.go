package datadirs

import (
	"io/fs"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
)

func TestServerStartsOnAFullDisk(t *testing.T) {
	m := newMachine(t)
	m.do("run a")
	original := writeStamps
	defer func() { writeStamps = original }()
	cause := syscall.ENOSPC
	writeStamps = func(string, []string, uint64) error { return &fs.PathError{Op: "write", Err: cause} }
	m.do("run b")

	cause = syscall.EIO
	require.ErrorIs(t, m.open(), cause)
}

func TestAllFoldersGetAStampOrNone(t *testing.T) {
	m := newMachine(t)
	m.do("run a; mkdir -p data/used-by.tmp/obstacle")
	require.Error(t, StampNewStart(m.settings.Data))
	m.do("cmp data/used-by data/log/used-by")
}

func TestCommandDoesNothingBesideARunningServer(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the program flock")
	}
	m := newMachine(t)
	m.do("run a; dataLogDir txn2; start")
	move := printedCommand.FindStringSubmatch(m.found.Caveats[0])[1]
	require.ErrorContains(t, m.shell(move), ": stop the server first\n")
	require.NoDirExists(t, m.settings.LogDir)
	m.do("end")
	require.NoError(t, m.shell(move))
}

func TestRefusalsNameBothHistories(t *testing.T) {
	for steps, want := range map[string]string{
		"run a; cp -RLp data saved; run b; rm -r data; mv saved data": `data/log ends with transaction 0x100000001 of 1970-01-01T00:00:01Z, ` +
			`and \S+/txn/zabkeeper/log with transaction 0x200000001 of 1970-01-01T00:00:02Z`,
		"run a; cp -RLp data saved; start; write b; snapshot; end; cp data/snap/* saved/snap; dataDir saved; dataLogDir none": `snapshot ends ` +
			`with transaction 0x200000001 of 1970-01-01T00:00:02Z, and the log in \S+ with transaction 0x100000001 of 1970-01-01T00:00:01Z`,
	} {
		m := newMachine(t)
		m.do(steps)
		const sums = "find . -name 'log.*' -o -name 'snapshot.*' -o -name meta | sort | xargs cksum"
		m.do(sums + " >before")
		_, predicted := LocateAndVerifyLog(m.settings)
		require.Regexp(t, want, predicted)
		require.Regexp(t, want, m.open())
		m.do(sums + " | cmp before -")
	}
}

// A read of the whole log would find the damage.
func TestPredictReadsOnlyTheEndOfALoneLog(t *testing.T) {
	m := newMachine(t)
	m.do("start; load; end; echo damaged >data/log/log.0000000000000000")
	_, err := LocateAndVerifyLog(m.settings)
	require.NoError(t, err)
}

func TestLogLeavesAFleetingDirectory(t *testing.T) {
	for name, steps := range map[string]string{
		"at once":                   "run a",
		"after an unfinished copy":  "run a; mkdir data/log.moved; touch data/log.moved/log.0000000000000000",
		"after the link is removed": "run a; cp -RLp data/log data/log.moved; rm data/log",
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.crashes = true
			m.do(steps)
			m.settings.Fleeting, m.settings.LogDir, m.settings.ZooCfg = m.settings.LogDir, "", false
			m.do("run b; rm -r txn; start")
			defer m.end(true)
			require.Empty(t, m.found.Target)
			require.Equal(t, 2, disk.CountClientZnodes(m.state.Tree))
		})
	}
}
