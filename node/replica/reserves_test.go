package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

const fullLimit = 1 << 20

// newLeaderWithFullTree returns a leader whose tree is full of the znodes /0, /1 and so on, which have 10,000 bytes each.
func newLeaderWithFullTree(t *testing.T) *screeningLeader {
	s := newScreeningLeader(t)
	s.opt.TreeBytesMax = fullLimit
	s.repeat(func(i int) { s.create(fmt.Sprint("/", i), 10_000, 0) })
	s.repeat(func(int) { s.create("/rest", 0, wire.FlagPersistentSequential) })
	return s
}

// repeat sends one write after the other until one fails, and returns how many have succeeded, and the failure.
func (s *screeningLeader) repeat(send func(i int)) (count int, failure string) {
	for ; count < 5000; count++ {
		send(count)
		if outcome := s.finish()[0]; outcome != "ok" {
			return count, outcome
		}
	}
	return count, ""
}

func createStep(path string, size int, flags wire.CreateFlags) []byte {
	request := wire.CreateRequest{Path: []byte(path), Data: make([]byte, size), ACL: openACL, Flags: flags}
	return request.Append(wire.AppendMultiOp(nil, wire.OpCreate))
}

func deleteStep(path string) []byte {
	return (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(wire.AppendMultiOp(nil, wire.OpDelete))
}

func (s *screeningLeader) multi(steps ...[]byte) {
	s.send(tree.OpMulti, wire.AppendMultiEnd(slices.Concat(steps...)))
}

// lock takes a lock as Curator does, and expects it to work.
func (s *screeningLeader) lock(t *testing.T, path string) {
	t.Helper()
	s.create(path, 0, wire.FlagContainer)
	s.create(path+"/lock-", 12, wire.FlagEphemeralSequential)
	s.expect(t, "a lock at "+path, "ok", "ok")
}

func TestLocksGetTheirParentsInAFullTree(t *testing.T) {
	leader := newLeaderWithFullTree(t)
	leader.lock(t, "/curator")

	leader.create("/kazoo", 0, 0)
	leader.send(tree.OpSetData, setDataBody("/kazoo", 2, -1))
	leader.create("/kazoo/lease", 0, wire.FlagEphemeral)
	leader.expect(t, "kazoo's semaphore", "ok", "ok 1", "ok")

	leader.multi(createStep("/ours", 0, 0), createStep("/ours/a", 1, 0), createStep("/ours/a/lock-", 0, wire.FlagEphemeralSequential))
	deep := wire.CreateRequest{Path: []byte("/at/once/member"), Data: make([]byte, 500), ACL: openACL, Flags: wire.FlagEphemeral}
	leader.send(tree.OpCreateParents, deep.AppendTTL(nil))
	leader.expect(t, "parents in the same transaction", "ok 0", "ok")

	leader.create("/job-", 0, wire.FlagPersistentSequential)
	leader.create("/value", 100, 0)
	leader.expect(t, "ordinary znodes", "full", "full")
}

func TestALeakOfOneSessionLeavesTheReservesToOthers(t *testing.T) {
	refusals := map[wire.CreateFlags]string{wire.FlagPersistent: "full", wire.FlagContainer: "no share", wire.FlagEphemeral: "no share"}
	for flags, refusal := range refusals {
		leader := newLeaderWithFullTree(t)
		for i := range 2000 { // all at once: the leader must count what it has not applied
			leader.create(fmt.Sprint("/leak", i), 0, flags)
		}
		outcomes := leader.finish()
		if !slices.Contains(outcomes, refusal) || slices.Contains(outcomes, "no reserve") {
			t.Errorf("flags %d: the leak got %q", flags, slices.Compact(outcomes))
		}
		if flags == wire.FlagPersistent {
			leader.lock(t, "/its-own-lock")
		}
		leader.newSession()
		leader.lock(t, "/lock")
	}
}

func TestAShareCountsEveryZnodeOfAMulti(t *testing.T) {
	guard := append(wire.AppendMultiOp(nil, wire.OpSetData), setDataBody("/0", 10_000, -1)...)
	for name, steps := range map[string]func(item []byte) [][]byte{
		"after a write that guards it": func(item []byte) [][]byte { return [][]byte{guard, item} },
		"after a marker":               func(item []byte) [][]byte { return [][]byte{createStep("/marker", 0, 0), item, deleteStep("/marker")} },
	} {
		leader := newLeaderWithFullTree(t)
		for i := range 1000 {
			leader.multi(steps(createStep(fmt.Sprint("/item", i), 0, 0))...)
		}
		outcomes := leader.finish()
		if !slices.Contains(outcomes, "full") || slices.Contains(outcomes, "no reserve") {
			t.Errorf("%s: the leak got %q", name, slices.Compact(outcomes))
		}
		leader.newSession()
		leader.create("/kazoo", 0, 0)
		leader.expect(t, name+": the parent of another session's lock", "ok")
	}
}

func TestDeletedParentsReturnToTheShare(t *testing.T) {
	s := newLeaderWithFullTree(t)
	for i := range 500 {
		path := fmt.Sprint("/lock", i)
		s.create(path, 0, wire.FlagContainer)
		s.multi(deleteStep(path))
		s.expect(t, path, "ok", "ok 0")
	}
}

func TestReservesEnd(t *testing.T) {
	leader := newLeaderWithFullTree(t)
	leak := func(flags wire.CreateFlags) {
		t.Helper()
		for range 20 {
			leader.newSession()
			_, failure := leader.repeat(func(i int) { leader.create(fmt.Sprint("/", leader.session, "-", i), 0, flags) })
			if failure == "no reserve" {
				return
			}
		}
		t.Fatalf("flags %d: the reserve does not end", flags)
	}
	leak(wire.FlagPersistent)
	leader.newSession()
	leader.lock(t, "/after-a-leak-of-small-znodes")
	leader.multi(createStep("/ours", 0, 0), createStep("/ours/lock-", 0, wire.FlagEphemeralSequential))
	leader.expect(t, "a lock that brings its parent, after a leak of small znodes", "ok 0")
	leader.multi(createStep("/markers", 0, wire.FlagContainer), createStep("/markers/1", 0, wire.FlagEphemeral), deleteStep("/ours/lock-0000000000"))
	leader.expect(t, "a queue's take, after a leak of small znodes", "ok 0")
	leak(wire.FlagContainer)
	leader.newSession()
	leader.create("/0/lock", 0, wire.FlagEphemeral)
	leader.expect(t, "a lock whose parent exists, after a leak of containers", "ok")
	for range 10 {
		leak(wire.FlagPersistent)
		leak(wire.FlagEphemeral)
		leader.order = proposalQueue{} // as for a new leader
	}
	if bytes := leader.state.Tree.Bytes(); bytes > fullLimit+fullLimit/8 {
		t.Errorf("the tree has %d bytes", bytes)
	}
}

func TestLocksWorkInATreeBeyondItsLimit(t *testing.T) {
	for _, limit := range []int64{fullLimit * 93 / 100, fullLimit * 85 / 100, fullLimit / 4} {
		s := newLeaderWithFullTree(t)
		s.opt.TreeBytesMax = limit
		s.order = proposalQueue{}
		s.lock(t, "/lock")
	}
}

func TestAFullTreeAdmitsMultisThatDoNotEnlargeIt(t *testing.T) {
	leader := newLeaderWithFullTree(t)
	leader.multi(deleteStep("/0"), createStep("/a", 10_000, 0))
	leader.multi(createStep("/b", 10_000, 0), deleteStep("/a"))
	leader.expect(t, "moves", "ok 0", "ok 0")
	leader.multi(deleteStep("/1"), createStep("/c", 10_001, 0))
	leader.expect(t, "a move that adds a byte", "full")
	leader.multi(createStep("/2", 0, wire.FlagEphemeral), createStep("/job-", 1000, wire.FlagPersistentSequential))
	leader.expect(t, "a retry whose marker exists", "failed")

	for i := range 20 {
		leader.multi(deleteStep("/3"), createStep(fmt.Sprint("/", string(rune('A'+i))), 10_000, 0))
		leader.create("/3", 10_000, 0)
	}
	leader.finish()
	if bytes := leader.state.Tree.Bytes(); bytes > fullLimit {
		t.Errorf("the space of one znode was spent several times: the tree has %d bytes", bytes)
	}
}

// newLeaderWithFullDisks is newLeaderWithFullTree for a tree that only the disks limit.
func newLeaderWithFullDisks(t *testing.T) *screeningLeader {
	s := newLeaderWithFullTree(t)
	s.opt.TreeBytesMax = 100 * fullLimit
	s.SetDiskBasedTreeLimit(fullLimit)
	return s
}

func TestLocksKeepTheirReserveWhenTheDisksLimitFalls(t *testing.T) {
	for percent := int64(100); percent > 0; percent -= 3 {
		leader := newLeaderWithFullDisks(t)
		leader.SetDiskBasedTreeLimit(fullLimit * percent / 100)
		for i := range 40 {
			leader.newSession()
			leader.lock(t, fmt.Sprint("/lock-", i, "-at-", percent))
			leader.create(fmt.Sprint("/member-", i), 1000, wire.FlagEphemeral)
			leader.create("/value", 100, 0)
			leader.send(tree.OpSetData, setDataBody("/0", 10_000, -1))
			leader.expect(t, "a registration, growth, and an overwrite", "ok", "full", fmt.Sprint("ok ", i+1))
			leader.SetDiskBasedTreeLimit(fullLimit * percent / 100)
		}
	}
}

func TestAFallenLimitFollowsTheTreeDown(t *testing.T) {
	leader := newLeaderWithFullDisks(t)
	leader.SetDiskBasedTreeLimit(fullLimit / 2)
	leader.multi(deleteStep("/0"), deleteStep("/1"))
	leader.finish()
	leader.SetDiskBasedTreeLimit(fullLimit / 2)
	leader.create("/value", 100, 0)
	leader.expect(t, "growth above the limit", "full")
	leader.SetDiskBasedTreeLimit(0)
	leader.create("/value", 100, 0)
	leader.expect(t, "growth without a limit", "ok")
}

func TestTheReservesRiseWithTheDisksLimit(t *testing.T) {
	leader := newLeaderWithFullDisks(t)
	leader.SetDiskBasedTreeLimit(fullLimit * 112 / 100)
	count, _ := leader.repeat(func(int) { leader.create("/more", 1000, wire.FlagPersistentSequential) })
	if count < 100 {
		t.Errorf("only %d znodes fit below the higher limit", count)
	}
	leader.repeat(func(int) { leader.create("/rest", 0, wire.FlagPersistentSequential) })
	leader.lock(t, "/lock")
}

func TestAWaveringLimitGivesALeakNoMoreSpace(t *testing.T) {
	leader := newLeaderWithFullDisks(t)
	for i := range 30 {
		leader.newSession()
		leader.SetDiskBasedTreeLimit(fullLimit + int64(i%2*i))
		leader.repeat(func(n int) { leader.create(fmt.Sprint("/small-", i, "-", n), 60, 0) })
	}
	if bytes := leader.state.Tree.Bytes(); bytes > fullLimit+fullLimit/15 {
		t.Errorf("the tree has %d bytes", bytes)
	}
	leader.newSession()
	leader.lock(t, "/lock")
}
