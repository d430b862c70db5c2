package audit

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/clients"
)

func linesOf(t *testing.T, path string) int {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return strings.Count(string(text), "\n")
}

func TestAYieldingLogKeepsItsFileAndReportsOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "audit.log")
		reports := make(chan error, 100)
		l, err := Open(path, false, func(err error) { reports <- err })
		require.NoError(t, err)
		var full atomic.Bool
		l.DropEntriesWhen(full.Load)
		addEachSecond := func(count int) {
			for range count {
				l.Add(ServerEntry("create", clients.Success))
				time.Sleep(time.Second)
			}
		}
		addEachSecond(3)
		full.Store(true)
		addEachSecond(50)
		require.Equal(t, 3, linesOf(t, path))
		require.EqualValues(t, 50, l.LostEntries())
		require.Len(t, reports, 1)
		require.ErrorContains(t, <-reports, path+" has lost 1 entry")

		full.Store(false)
		addEachSecond(20)
		require.NoError(t, l.Close())
		require.Equal(t, 23, linesOf(t, path))
		require.Len(t, reports, 1)
		require.ErrorContains(t, <-reports, "has lost 49 entries")
	})
}

func TestALargeBatchYieldsMidway(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, err := Open(path, false, func(error) {})
	require.NoError(t, err)
	l.DropEntriesWhen(func() bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() > 1<<20
	})
	for range 1000 {
		l.Add(ServerEntry(strings.Repeat("x", 10_000), clients.Success))
	}
	require.NoError(t, l.Close())
	written := linesOf(t, path)
	require.InDelta(t, 120, written, 20)
	require.EqualValues(t, 1000-written, l.LostEntries())
}
