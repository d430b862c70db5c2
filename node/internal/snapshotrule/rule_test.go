package snapshotrule

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

func TestLimit(t *testing.T) {
	defaults := Log{int64(config.Defaults().SnapshotCount), config.Defaults().SnapshotBytes}
	manyNodes, longValues := Tree{1_000_000, 120e6}, Tree{300, 60e6 + 300*recordBytes}
	for _, test := range []struct {
		name     string
		settings Log
		tree     Tree
		quiet    bool
		want     Log
	}{
		{"a small tree", defaults, Tree{1000, 100_000}, true, defaults},
		{"many znodes", defaults, manyNodes, false, Log{2_000_000, 572e6}},
		{"many znodes, quiet", defaults, manyNodes, true, Log{650_000, 572e6}},
		{"long values", defaults, longValues, true, Log{1_875_000, 90e6}},
		{"more long values", defaults, Tree{1000, 200e6 + 1000*recordBytes}, false, Log{RecordsMax, 300e6}},
		{"many long values", defaults, Tree{2000, 1500e6}, false, Log{RecordsMax, 1 << 30}},
		{"a huge tree", defaults, Tree{50e6, 20e9}, false, Log{RecordsMax, BytesMax}},
		{"the highest settings", Log{1 << 31, 1 << 40}, manyNodes, true, Log{1 << 31, 1 << 40}},
	} {
		s := State{
			Settings: test.settings,
			Stretch:  Stretch(100<<30, 3),
			Saved:    test.tree,
			Current:  test.tree,
			Quiet:    test.quiet,
			Jitter:   JitterMax,
		}
		require.Equal(t, test.want, s.Limit(), test.name)

		s.Jitter = 0
		earliest := s.Limit()
		require.Equal(t, test.want.Bytes/4*3, earliest.Bytes, test.name)
		require.LessOrEqual(t, earliest.Records, test.want.Records/4*3, test.name)
		require.GreaterOrEqual(t, earliest.Records, test.want.Records/2, test.name)
	}
}

func TestKeptLogsFitTheDisk(t *testing.T) {
	require.EqualValues(t, 1<<30, Stretch(100<<30, 1).Bytes)
	require.EqualValues(t, 256<<20, Stretch(100<<30, 12).Bytes)
	require.EqualValues(t, DefaultBytes, Stretch(768<<20, 3).Bytes)
}

func TestChosenCountIsOfTransactions(t *testing.T) {
	s := State{
		Settings:      Log{100_000, DefaultBytes},
		RecordsChosen: true,
		Stretch:       Stretch(100<<30, 3),
		Jitter:        JitterMax,
	}
	require.False(t, s.Due(Log{Records: DefaultRecords - 1}, 99_999))
	require.True(t, s.Due(Log{Records: DefaultRecords}, 1), "the built-in bound on a restart")
	require.True(t, s.Due(Log{Bytes: DefaultBytes}, 1))

	s.Current = Tree{1000, 700e6}
	require.False(t, s.Due(Log{Records: RecordsMax - 1}, 99_999))
	require.True(t, s.Due(Log{Records: RecordsMax}, 1))
	require.True(t, s.Due(Log{Records: 100_000}, 100_000), "long values do not raise the chosen count")
}
