package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// keptOpen counts the calls of SendKeepAlive for each server.
type keptOpen struct {
	peers
	calls map[zxid.ServerID]int
}

func (p *keptOpen) SendKeepAlive(to zxid.ServerID) { p.calls[to]++ }

// Rule observers-ignore-each-other.
func TestOnlyAnObserverKeepsConnectionsOpen(t *testing.T) {
	for _, votes := range []bool{true, false} {
		own := func(o *Options) { o.Self.Voter, o.Replica.Zab.Table[0].Voter = votes, votes }
		m := bootMachine(t, vfs.NewMemory(), own, tableRow(1), tableRow(2))
		transport := &keptOpen{calls: map[zxid.ServerID]int{}}
		transport.list = []addressing.Contact{{ID: 2}}
		m.e.SetTransport(transport)
		m.run(4 * peer.KeepOpenEvery)
		if votes {
			require.Empty(t, transport.calls)
		} else {
			require.GreaterOrEqual(t, transport.calls[2], 3)
		}
	}
}
