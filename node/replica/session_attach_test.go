package replica

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Servers 2 and 3 attach one session, and the request of server 3 reaches the leader second.
func TestStaleAttachIsRefused(t *testing.T) {
	created, attached := zxid.New(1, 2), zxid.New(1, 3)
	for _, test := range []struct {
		name     string
		inFlight bool      // the first attach is not applied yet
		password byte      // of the first attach; the session's is 1
		seen     zxid.Zxid // by server 3
		owner    zxid.ServerID
	}{
		{name: "it knew the first", password: 1, seen: attached, owner: 3},
		{name: "it did not know the first", password: 1, seen: created, owner: 2},
		{name: "the first is in flight", inFlight: true, password: 1, seen: created, owner: 2},
		{name: "the first has a wrong password", password: 9, seen: created, owner: 3},
		{name: "it did not know the session, and so not its timeout", password: 9, seen: created - 1, owner: 4},
		{name: "it is an earlier release", password: 1, seen: 0, owner: 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			leader := newLoneLeader(t, zab.DefaultCounterLimit)
			forward := func(txn tree.Transaction, password byte, seen zxid.Zxid) {
				txn.Body = tree.AppendSessionBody(nil, 4000, [wire.PasswordBytes]byte{password}, 1)
				leader.handleFollowerMessage(&zab.Message{Kind: TransactionRequest, Seq: uint64(seen), Payload: tree.AppendFramed(nil, &txn)})
			}
			commit := func() {
				for leader.ready(); len(leader.disk) > 0; leader.ready() {
					leader.completeWrites(len(leader.disk))
				}
			}
			forward(tree.Transaction{Op: tree.OpCreateSession, Origin: 4}, 1, 0)
			commit()
			forward(tree.Transaction{Op: tree.OpAttachSession, Origin: 2, Session: uint64(created)}, test.password, created)
			if !test.inFlight {
				commit()
			}
			forward(tree.Transaction{Op: tree.OpAttachSession, Origin: 3, Session: uint64(created)}, 1, test.seen)
			commit()
			if got := slices.Collect(leader.State().Tree.SessionsAfter(0)); len(got) != 1 || got[0].Owner != test.owner {
				t.Errorf("the sessions are %+v, want one at server %d", got, test.owner)
			}
		})
	}
}
