package events

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestWhoAsksForAReplay(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	persistent := (&wire.SetWatches{RelativeZxid: 5, Persistent: wire.NewStrings("/a")}).AppendPersistent(nil)
	onlyData := (&wire.SetWatches{RelativeZxid: 5, Data: wire.NewStrings("/a")}).AppendPersistent(nil)
	for name, test := range map[string]struct {
		body               []byte
		toAll, asks, exact bool
	}{
		"ZooKeeper's client":            {body: persistent},
		"the same, with the setting":    {body: persistent, toAll: true, asks: true},
		"zabkeeper's client":            {body: watchreplay.Append(slices.Clone(persistent), 7), asks: true, exact: true},
		"watches that can miss nothing": {body: onlyData, toAll: true},
	} {
		feed := NewFeed(NewHub(s.State, s.Log, test.toAll, 1000), nil, s.Client(), nil)
		req, asks := feed.ParseReplayRequest(wire.OpSetWatches2, test.body, 1000)
		require.Equal(t, test.asks, asks, name)
		require.Equal(t, test.exact, req.exact, name)
	}
}

func TestWatchersAreCountedForEachEvent(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	hub := NewHub(s.State, s.Log, false, 1000)
	first, second := &tree.Event{Type: wire.EventNodeDeleted}, &tree.Event{Type: wire.EventNodeDeleted}
	for _, ev := range []*tree.Event{first, first, first, second} {
		hub.CountEvent(ev)
	}
	hub.Flush()
	require.Equal(t, latency.NumberSum{Count: 2, Total: 4, Least: 1, Most: 3}, s.Log.Counters().Watchers[wire.EventNodeDeleted].Get())
}
