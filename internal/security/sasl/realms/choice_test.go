package realms

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDirectoryInheritsTheModeOfItsCluster(t *testing.T) {
	for _, test := range []struct {
		name                 string
		stored               Mode
		whileEmpty, withData []Mode
		want                 Mode
	}{
		{"a founder", Both, nil, []Mode{Provisional, Unmapped, Both}, Mapped},
		{"a cluster of 0.9.0", Both, []Mode{Both}, []Mode{Mapped}, Both},
		{"the same after a start without it", Mapped, []Mode{Both}, nil, Both},
		{"a cluster of 0.8.0", Both, []Mode{Provisional}, []Mode{Both}, Both},
		{"a cluster of 0.7.0", Both, []Mode{Unmapped}, []Mode{Both}, Unmapped},
		{"a former ZooKeeper", Both, []Mode{Mapped}, nil, Mapped},
		{"a rolling upgrade", Both, []Mode{Provisional, Both, Provisional}, nil, Both},
		{"only earlier releases", Both, []Mode{Provisional}, []Mode{Provisional}, Provisional},
		{"their upgrade", Provisional, nil, []Mode{Mapped, Both}, Mapped},
		{"servers that disagree", Both, []Mode{Both, Unmapped, Both}, nil, Unmapped},
		{"a file that an operator has made", Unmapped, []Mode{Both}, nil, Unmapped},
		{"an unknown mode", Both, []Mode{Both + 1}, nil, Provisional},
	} {
		dir := t.TempDir()
		require.NoError(t, Store(dir, test.stored))
		c := NewChoice(Options{Dir: dir, Stored: Stored(dir)})
		require.NoError(t, c.StartEmpty())
		for _, mode := range test.whileEmpty {
			require.NoError(t, c.Hear(mode, true))
		}
		for _, mode := range test.withData {
			require.NoError(t, c.Hear(mode, false))
		}
		require.Equal(t, test.want, c.Mode(), test.name)
		require.Equal(t, test.want, Stored(dir), test.name)
	}
}

func TestWrittenKeyWins(t *testing.T) {
	c := NewChoice(Options{Dir: t.TempDir(), Stored: Both, Written: Mapped})
	require.NoError(t, c.Hear(Unmapped, true))
	require.Equal(t, Mapped, c.Mode())
}

func TestEveryHelloFailsUntilTheModeIsStored(t *testing.T) {
	c := NewChoice(Options{Dir: filepath.Join(t.TempDir(), "missing"), Stored: Both})
	for range 2 {
		require.Error(t, c.Hear(Provisional, true))
	}
}
