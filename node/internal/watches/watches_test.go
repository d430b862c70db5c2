package watches

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestOnlyWatchesOnMissingZnodesAreRefused(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	overflows := 0
	w := NewWatcher(NewLimit(s.State, 100_000, func() { overflows++ }), 1, s.Client())
	watch := func(i int, code wire.ErrorCode) bool {
		return w.Add(&tree.ReadResult{Err: code, Watch: tree.WatchData, Path: fmt.Append(nil, "/", i)})
	}
	i := 0
	for ; watch(i, wire.ErrNoNode); i++ {
		require.LessOrEqual(t, w.Peak(), int64(100_000+2*borrowedBytesMax))
	}
	require.Zero(t, overflows)
	for ; overflows == 0; i++ {
		require.True(t, watch(i, wire.OK))
	}
	w.DropAll()
	require.Zero(t, s.State.Current().Watches.Count())
}
