package replica

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

func TestFollowerReportsItsDigestWithinABatch(t *testing.T) {
	reference := newTestFollower(t)
	reference.commit(createTransaction(2, "/a"))

	follower := newTestFollower(t)
	follower.HandleMessage(follower.link, &zab.Message{Kind: digestRequest, Seq: uint64(reference.state.Zxid)})
	for _, path := range []string{"/a", "/b"} {
		follower.propose(follower.last.Zxid+1, record.Transaction, createTransaction(2, path))
	}
	follower.store()
	follower.Apply(follower)
	require.NotEqual(t, reference.state.Tree.Digest(), follower.state.Tree.Digest())

	sent := follower.Ready().Send
	require.Len(t, sent, 1)
	require.Equal(t, digestReport, sent[0].M.Kind)
	require.EqualValues(t, reference.state.Zxid, sent[0].M.Seq)
	require.Equal(t, reference.state.Tree.Digest(), binary.LittleEndian.Uint64(sent[0].M.Payload))
}
