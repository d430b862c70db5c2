package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var openACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))

// screeningLeader is a leader with one client.
type screeningLeader struct {
	*loneLeader
	session  uint64
	outcomes []string // "ok", "ok VERSION" for a setData, or the error
}

// newScreeningLeader returns a leader whose tree has these znodes.
func newScreeningLeader(t *testing.T, nodes ...wire.MirrorNode) *screeningLeader {
	loader := tree.NewLoader()
	for _, n := range nodes {
		n.ACL = openACL
		require.NoError(t, loader.Node(&n))
	}
	s := &screeningLeader{loneLeader: newLoneLeader(t, zab.DefaultCounterLimit)}
	s.state.Tree = loader.Tree()
	s.newSession()
	return s
}

// newSession goes on as another client.
func (s *screeningLeader) newSession() {
	s.session = 0
	s.send(tree.OpCreateSession, tree.AppendSessionBody(nil, 60_000, [16]byte{}, 0))
	s.finish()
	s.session = uint64(s.state.Zxid)
}

func (s *screeningLeader) send(op tree.Op, body []byte) {
	s.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: op, Origin: 1, Session: s.session, Body: body}))
}

func (s *screeningLeader) create(path string, size int, flags wire.CreateFlags) {
	s.send(tree.OpCreate, (&wire.CreateRequest{Path: []byte(path), Data: make([]byte, size), ACL: openACL, Flags: flags}).Append(nil))
}

func setDataBody(path string, size int, version int32) []byte {
	return (&wire.SetDataRequest{Path: []byte(path), Data: make([]byte, size), Version: version}).Append(nil)
}

// finish applies everything, and returns the outcomes.
func (s *screeningLeader) finish() []string {
	s.outcomes = nil
	for busy := true; busy; {
		rd := s.Ready()
		for _, op := range rd.Persist {
			s.core.Persisted(op.Seq)
		}
		if rd.Apply {
			s.Apply(s)
		}
		busy = rd.Apply || len(rd.Persist) > 0
	}
	return s.outcomes
}

func (s *screeningLeader) Reply(_ uint64, _ zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	outcome := "ok"
	switch why, refused := txn.Refused(); {
	case refused && res.Err == wire.ErrMarshalling:
		outcome = [...]string{"too long", "full", "wrap", "no reserve", "no share"}[why]
	case res.MultiFailed:
		outcome = "failed"
	case res.Failed():
		outcome = res.Err.Name()
	case txn.Op == tree.OpSetData:
		outcome = fmt.Sprint("ok ", res.Stat.Version)
	case txn.Op == tree.OpMulti:
		outcome = fmt.Sprint("ok ", res.Multi[len(res.Multi)-1].Stat.Version)
	}
	s.outcomes = append(s.outcomes, outcome)
}

func (s *screeningLeader) expect(t *testing.T, what string, want ...string) {
	t.Helper()
	if got := s.finish(); !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestTreeStopsGrowingAtItsLimit(t *testing.T) {
	const limit = 1 << 20
	leader := newScreeningLeader(t)
	leader.opt.TreeBytesMax = limit
	for i := range 2000 { // all at once: the leader must count what it has not applied
		leader.create(fmt.Sprint("/", i), 1000, 0)
	}
	leader.finish()
	for i := range 2000 {
		leader.create(fmt.Sprint("/more", i), 1000, 0)
		leader.finish()
	}
	if used := leader.state.Tree.Bytes(); used > limit || used < limit-2000 {
		t.Fatalf("the tree has %d bytes, its limit is %d", used, limit)
	}
	leader.create("/new", 2000, 0)
	leader.send(tree.OpSetData, setDataBody("/0", 3000, -1))
	leader.expect(t, "growth", "full", "full")
	leader.send(tree.OpSetData, setDataBody("/0", 1000, -1))
	leader.create("/0", 0, 0)
	leader.expect(t, "no growth", "ok 1", "NODEEXISTS")
	leader.create("/lock", 2000, wire.FlagEphemeral)
	leader.create("/large", limit/16, wire.FlagEphemeral)
	leader.create("/zookeeper/quota/0", 2000, 0)
	leader.create("/zookeeper/large", limit/16, 0)
	leader.expect(t, "reserves", "ok", "no share", "ok", "full")

	leader.opt.TreeBytesMax = limit / 4
	leader.send(tree.OpDelete, (&wire.PathVersionRequest{Path: []byte("/1"), Version: -1}).Append(nil))
	leader.create("/zookeeper/quota/1", 0, 0)
	leader.create("/1", 2000, 0)
	leader.expect(t, "a tree that is much too large", "ok", "ok", "full")
}

func TestVersionsSkipMinusOne(t *testing.T) {
	leader := newScreeningLeader(t, wire.MirrorNode{Path: []byte("/a"), Version: -5}, wire.MirrorNode{Path: []byte("/b"), Version: -2},
		wire.MirrorNode{Path: []byte("/c"), Version: -3}, wire.MirrorNode{Path: []byte("/d"), Version: -2, Aversion: -3})
	for range 5 {
		leader.send(tree.OpSetData, setDataBody("/a", 1, -1))
	}
	leader.expect(t, "pipelined writes", "ok -4", "ok -3", "ok -2", "ok 1", "ok 2")

	leader.send(tree.OpSetData, setDataBody("/b", 1, -2))
	leader.send(tree.OpSetData, setDataBody("/b", 1, 0))
	leader.expect(t, "a conditional write and its retry", "BADVERSION", "ok 1")

	var multi []byte
	for _, path := range []string{"/d", "/c", "/c"} {
		multi = append(wire.AppendMultiOp(multi, wire.OpSetData), setDataBody(path, 1, -1)...)
	}
	leader.send(tree.OpMulti, wire.AppendMultiEnd(multi))
	leader.send(tree.OpSetData, setDataBody("/d", 1, -1))
	leader.expect(t, "a multi", "ok 0", "ok 2")

	for range 2 {
		leader.send(tree.OpSetACL, (&wire.SetACLRequest{Path: []byte("/d"), ACL: openACL, Version: -1}).Append(nil))
	}
	leader.expect(t, "the version of an ACL", "ok", "wrap")
}
