package replace

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestFounding lets two of three servers found a cluster. The log of the first one ends earlier, as after the crash of a leader. If
// their trees differ in spite of equal logs, it copies the whole tree.
func TestFounding(t *testing.T) {
	for name, differ := range map[string]bool{"a shorter log": false, "another tree": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testFounding(t, differ)
		})
	}
}

func testFounding(t *testing.T, differ bool) {
	var all [2]*Options
	var ports [2][]net.Listener
	var last zxid.Zxid
	for i := range all {
		follower := newFollower(t)
		follower.SnapshotRecords = 0
		if i == 0 && differ {
			p := session(int64(follower.last) + 1)
			p.Data[len(p.Data)-1]++ // the session's timeout
			require.NoError(t, follower.append([]standin.Transaction{{Zxid: zxid.Zxid(p.Zxid), Data: p.Data}}, 0))
		}
		if follower.write(5, 0); i == 1 {
			follower.write(7, 0)
			last = follower.last
		}
		require.NoError(t, follower.log.Close())
		all[i], ports[i] = &Options{DataDirs: follower.DataDirs, Disk: follower.Disk, Log: follower.Log}, []net.Listener{listen(t), listen(t)}
	}
	ended := make(chan error, 2)
	for i, o := range all {
		self, other := zxid.ServerID(i+1), zxid.ServerID(2-i)
		at := addressing.PeerAddresses{ElectionAddress: ports[1-i][0].Addr().String(), LeaderAddress: ports[1-i][1].Addr().String()}
		e := &Ensemble{Tick: time.Second, Leader: func(zxid.ServerID) {}, Network: peer.Options{Self: self, Log: zerolog.Nop(),
			ServerListener: ports[i][0], LeaderListener: ports[i][1], Peers: []addressing.Contact{{ID: other, Addresses: []addressing.PeerAddresses{at}}}}}
		for n := range 3 {
			e.Members = append(e.Members, zab.Member{ID: zxid.ServerID(n + 1), Voter: true, Vote: quorum.Vote{Weight: 1}})
		}
		o.Disk.Server = self
		go func() { ended <- o.Ensemble(t.Context(), e) }()
	}
	for range all {
		require.NoError(t, <-ended)
	}
	if a, b := all[0].State, all[1].State; a == nil || b == nil || a.Zxid != b.Zxid || a.Tree.Digest() != b.Tree.Digest() {
		t.Errorf("the founders have other histories: %+v, %+v", a, b)
	}
	if got := exists(filepath.Join(folder(all[0].Data), fmt.Sprintf("snapshot.%x", uint64(last)))); got != differ {
		t.Errorf("it has copied the whole tree: %t", got)
	}
}
