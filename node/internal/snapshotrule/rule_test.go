package snapshotrule

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

func TestLimit(t *testing.T) {
	defaults := LogSize{int64(config.Defaults().SnapshotCount), config.Defaults().SnapshotBytes}
	manyNodes, longValues := TreeSize{1_000_000, 120e6}, TreeSize{300, 60e6 + 300*recordBytes}
	for _, test := range []struct {
		name     string
		settings LogSize
		tree     TreeSize
		quiet    bool
		want     LogSize
	}{
		{"a small tree", defaults, TreeSize{1000, 100_000}, true, defaults},
		{"many znodes", defaults, manyNodes, false, LogSize{2_000_000, 572e6}},
		{"many znodes, quiet", defaults, manyNodes, true, LogSize{650_000, 572e6}},
		{"long values", defaults, longValues, true, LogSize{1_875_000, 90e6}},
		{"more long values", defaults, TreeSize{1000, 200e6 + 1000*recordBytes}, false, LogSize{RecordsMax, 300e6}},
		{"many long values", defaults, TreeSize{2000, 1500e6}, false, LogSize{RecordsMax, 1 << 30}},
		{"a huge tree", defaults, TreeSize{50e6, 20e9}, false, LogSize{RecordsMax, BytesMax}},
		{"the highest settings", LogSize{1 << 31, 1 << 40}, manyNodes, true, LogSize{1 << 31, 1 << 40}},
	} {
		s := State{
			Settings: test.settings,
			Stretch:  LogAllowanceForLongValues(100<<30, 3),
			Saved:    test.tree,
			Current:  test.tree,
			Quiet:    test.quiet,
			Jitter:   JitterMax,
		}
		require.Equal(t, test.want, s.SnapshotThreshold(), test.name)

		s.Jitter = 0
		earliest := s.SnapshotThreshold()
		require.Equal(t, test.want.Bytes/4*3, earliest.Bytes, test.name)
		require.LessOrEqual(t, earliest.Records, test.want.Records/4*3, test.name)
		require.GreaterOrEqual(t, earliest.Records, test.want.Records/2, test.name)
	}
}

func TestKeptLogsFitTheDisk(t *testing.T) {
	require.EqualValues(t, 1<<30, LogAllowanceForLongValues(100<<30, 1).Bytes)
	require.EqualValues(t, 256<<20, LogAllowanceForLongValues(100<<30, 12).Bytes)
	require.EqualValues(t, DefaultBytes, LogAllowanceForLongValues(768<<20, 3).Bytes)
}

func TestChosenCountIsOfTransactions(t *testing.T) {
	s := State{
		Settings:      LogSize{100_000, DefaultBytes},
		RecordsChosen: true,
		Stretch:       LogAllowanceForLongValues(100<<30, 3),
		Jitter:        JitterMax,
	}
	require.False(t, s.SnapshotDue(LogSize{Records: DefaultRecords - 1}, 99_999))
	require.True(t, s.SnapshotDue(LogSize{Records: DefaultRecords}, 1), "the built-in bound on a restart")
	require.True(t, s.SnapshotDue(LogSize{Bytes: DefaultBytes}, 1))

	s.Current = TreeSize{1000, 700e6}
	require.False(t, s.SnapshotDue(LogSize{Records: RecordsMax - 1}, 99_999))
	require.True(t, s.SnapshotDue(LogSize{Records: RecordsMax}, 1))
	require.True(t, s.SnapshotDue(LogSize{Records: 100_000}, 100_000), "long values do not raise the chosen count")
}
