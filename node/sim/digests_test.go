package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// changeTree applies transactions that are in no log.
func (s *server) changeTree(t *testing.T, txns []tree.Transaction) {
	s.w.check.treeChanged = true
	state := s.state.Current()
	for _, txn := range txns {
		var res tree.Result
		state.Tree.Apply(state.Zxid, &txn, nil, nil, &res)
		require.False(t, res.Failed(), res.Err)
	}
}

// In each case, one server's tree differs in only one respect, and no write follows.
func TestDifferentTreesAreNoticed(t *testing.T) {
	create := func(data []byte, acl wire.ACLs) tree.Transaction {
		return tree.Transaction{Op: tree.OpCreate, Body: (&wire.CreateRequest{Path: []byte("/odd"), Data: data, ACL: acl}).Append(nil)}
	}
	session := func(timeoutMs int32) tree.Transaction {
		return tree.Transaction{Op: tree.OpCreateSession, Session: tree.LocalSessionBit | 77, Body: tree.AppendSessionBody(nil, timeoutMs, [wire.PasswordBytes]byte{}, 1)}
	}
	plain := create(nil, openACL)
	set := tree.Transaction{Op: tree.OpSetData, Body: (&wire.SetDataRequest{Path: []byte("/odd"), Version: -1}).Append(nil)}
	type txns = []tree.Transaction
	for _, test := range []struct {
		name       string
		leader     bool
		usual, odd txns
	}{
		{"data", false, txns{create([]byte("a"), openACL)}, txns{create([]byte("b"), openACL)}},
		{"ACL", true, txns{plain}, txns{create(nil, wire.NewACLs(wire.WorldAnyone(wire.PermRead)))}},
		{"version", true, txns{plain}, txns{plain, set}},
		{"session", false, txns{session(600_000)}, txns{session(600_001)}},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newIdleWorld()
			odd := w.leader()
			if !test.leader {
				odd = w.servers[int(odd.id)%len(w.servers)]
			}
			for _, s := range w.servers {
				if s == odd {
					s.changeTree(t, test.odd)
				} else {
					s.changeTree(t, test.usual)
				}
			}
			w.run(6_000_000)
			report(t, Result{Err: w.err, Trace: w.lines})
			for _, s := range w.servers {
				require.True(t, s.serving())
				require.Empty(t, s.engine.HealthProblem())
				require.Equal(t, s == odd, s.engine.DigestMismatches() > 0)
				require.Equal(t, s == odd, len(s.engine.Problems()) > 0)
			}
			found := odd.engine.Problems()[0]
			require.Equal(t, diagnosis.TreesDiffer, found.Code)
			require.Contains(t, found.Evidence, fmt.Sprintf("server %d differs from the majority", odd.id))
		})
	}
}

func TestMismatchEndsWhenTheTreesAgree(t *testing.T) {
	w := newIdleWorld()
	set := []tree.Transaction{{Op: tree.OpSetData, Body: (&wire.SetDataRequest{Path: []byte("/"), Version: -1}).Append(nil)}}
	w.servers[0].changeTree(t, set)
	w.run(6_000_000)
	require.NotEmpty(t, w.servers[0].engine.Problems())
	for _, s := range w.servers[1:] {
		s.changeTree(t, set)
	}
	w.run(16_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
	require.Empty(t, w.servers[0].engine.Problems())
}
