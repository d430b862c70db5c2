package replica

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/digests"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file has the numbers and bytes that released servers send and expect. Add cases, but change none.

func TestReleasedMessagesToTheLeader(t *testing.T) {
	follower := newTestFollower(t)
	follower.commit(createTransaction(2, "/a"))
	applied := uint64(follower.state.Zxid)
	requireSent := func(kind zab.Kind, seq uint64, payload []byte) {
		t.Helper()
		sent := follower.Ready().Send
		require.Len(t, sent, 1)
		require.Equal(t, kind, sent[0].M.Kind)
		require.Equal(t, seq, sent[0].M.Seq)
		require.Equal(t, payload, sent[0].M.Payload)
	}

	follower.Submit([]byte("ab"))
	follower.Submit([]byte("c"))
	requireSent(64, applied, []byte{2, 0, 0, 0, 'a', 'b', 1, 0, 0, 0, 'c'})

	follower.TouchSessions([]uint64{0x0807060504030201, 9})
	requireSent(65, 0, []byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 0, 0, 0, 0, 0, 0})

	follower.CallElection()
	requireSent(66, 0, nil)

	follower.TransferLeadership(3)
	requireSent(67, 3, nil)

	follower.HandleMessage(follower.link, &zab.Message{Kind: 68, Seq: applied})
	requireSent(69, applied, binary.LittleEndian.AppendUint64(nil, follower.state.Tree.Digest()))
}

func TestReleasedMismatch(t *testing.T) {
	released := []byte{2, 0, 0, 0, 4, 0, 0, 0, 5, 0, 0, 0, 1, 0, 0, 0, 3, 0, 0, 0}
	want := &digests.Mismatch{At: 7, Majority: []zxid.ServerID{4, 5}, Suspects: []zxid.ServerID{3}}
	require.Equal(t, released, want.AppendEncoded(nil))

	follower := newTestFollower(t)
	follower.HandleMessage(follower.link, &zab.Message{Kind: 70, Seq: 7, Payload: released})
	require.Equal(t, want, follower.DigestMismatch())
}
