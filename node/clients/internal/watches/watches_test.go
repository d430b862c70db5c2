package watches

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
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
		require.LessOrEqual(t, w.PeakBytes(), int64(100_000+2*borrowedBytesMax))
	}
	require.Zero(t, overflows)
	for ; overflows == 0; i++ {
		require.True(t, watch(i, wire.OK))
	}
	w.DropAll()
	require.Zero(t, s.State.Current().Watches.Count())
}

func TestRenewalIsNotChargedAgainForSharedPaths(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	limit := NewLimit(s.State, 5<<20, func() { t.Error("the watches overflow") })
	var paths []string
	for i := range 40_000 {
		paths = append(paths, fmt.Sprint("/", i))
	}
	body := (&wire.SetWatches{Exist: wire.NewStrings(paths...)}).Append(nil)
	for id := range tree.WatcherID(2) {
		w := NewWatcher(limit, id+1, s.Client())
		require.False(t, w.SetWatchesExceedsLimit(wire.OpSetWatches, body))
		_, code := w.HandleRequest(wire.OpSetWatches, body, nil, nil)
		require.Equal(t, wire.OK, code)
	}
	require.Equal(t, 2*len(paths), s.State.Current().Watches.Count())
}
