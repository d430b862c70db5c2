package replica

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestStateHaltsBeforeAWriteOfALaterVersion(t *testing.T) {
	laterFormat := createTransaction(2, "/b")
	laterFormat[0] = formats.NewestTransactionVersion + 1
	laterMode := (&wire.CreateRequest{Path: []byte("/b"), Flags: 99}).Append(nil)
	for name, txn := range map[string][]byte{
		"format":          laterFormat,
		"operation":       superUserTxn(99, nil),
		"step of a multi": superUserTxn(tree.OpMulti, wire.AppendMultiEnd(wire.AppendMultiOp(nil, 999))),
		"step of a copy":  superUserTxn(tree.OpMirror, (&wire.MirrorRequest{Step: 99}).Append(nil)),
		"mode":            superUserTxn(tree.OpCreate, laterMode),
		"mode in a multi": superUserTxn(tree.OpMulti, wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpCreate), laterMode...))),
	} {
		t.Run(name, func(t *testing.T) {
			follower := newTestFollower(t)
			follower.commit(createTransaction(2, "/a"))
			state, last := follower.state, follower.last
			spans, digest := slices.Clone(state.Spans), state.Tree.Digest()

			follower.commit(txn, createTransaction(2, "/c"))
			state.Apply(record.View(record.Append(nil, 0, zxid.New(2, 0), record.Epoch, nil)), nil)
			require.True(t, formats.IsUnknown(state.Err()))
			require.Equal(t, last.Zxid, state.Zxid)
			require.Equal(t, last.Zxid, state.Tree.LastApplied())
			require.Equal(t, last.Chain, state.Chain)
			require.Equal(t, spans, state.Spans)
			require.Equal(t, digest, state.Tree.Digest())
		})
	}
}

func TestWritesThatFailInEveryVersionDoNotHalt(t *testing.T) {
	follower := newTestFollower(t)
	follower.commit(
		tree.Refuse(superUserTxn(99, nil), tree.RefusedGrowth),
		tree.Refuse(superUserTxn(tree.OpMulti, nil), tree.RefusedTooLong),
		superUserTxn(tree.OpReconfig, wire.AppendInt(nil, int32(wire.ErrBadArguments))),
		superUserTxn(tree.OpAttachSession, nil),
		superUserTxn(tree.OpCreate, []byte("cut off")),
		createTransaction(2, "/no/parent"),
	)
	require.NoError(t, follower.state.Err())
	require.Equal(t, follower.last.Zxid, follower.state.Zxid)
}
