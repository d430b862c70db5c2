package tree

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestChangesForZooKeeperAreComplete replays the output of AppendChanges. Then every field of every znode must
// equal the original's, even after operations that ZooKeeper does not have.
func TestChangesForZooKeeperAreComplete(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		original, f := newOriginal(t, r), newFixture(t)
		original.settings = SettingExtendedTypes
		f.mustMirror(wire.MirrorRequest{Step: wire.MirrorBegin})
		list := []byte(nil)
		for s := range original.tree.SessionsAfter(0) {
			list = (&wire.MirrorSession{ID: s.ID, TimeoutMs: s.TimeoutMs, Password: s.Password}).Append(list)
		}
		f.mustMirror(wire.MirrorRequest{Step: wire.MirrorSessions, Entries: list})
		f.mustMirror(wire.MirrorRequest{Step: wire.MirrorFollow, Zxid: int64(original.lastZxid)})
		original.keepChanges = true
		original.apply(OpSetFormat, nil)
		for range 150 {
			path := fmt.Sprintf("/%c", 'a'+r.IntN(4))
			original.session = original.sessions[r.IntN(len(original.sessions))]
			switch r.IntN(9) {
			case 0:
				original.deleteRecursive(path, -1, 0)
			case 1:
				original.createParents(fmt.Sprintf("%s/%c/%c", path, 'a'+r.IntN(3), 'a'+r.IntN(3)), wire.CreateFlags(r.IntN(4)))
			case 2: // recreates a node, and creates and deletes another one in the same transaction
				original.apply(OpMulti, multiBody(subOp{wire.OpDelete, pathVersion(path, -1)},
					subOp{wire.OpCreate, createBody(path, "again", 0, openACL)},
					subOp{wire.OpCreate, createBody(path+"/short", "", 0, openACL)},
					subOp{wire.OpSetData, setBody(path, "changed", -1)},
					subOp{wire.OpDelete, pathVersion(path+"/short", -1)}))
			case 3: // fails
				original.apply(OpMulti, multiBody(subOp{wire.OpSetData, setBody("/", "root", -1)},
					subOp{wire.OpDelete, pathVersion("/none", -1)}))
			case 4:
				original.apply(OpCreateTTL, wire.AppendLong(createBody(path+"/ttl", "", wire.FlagTTL, openACL), 5000))
			case 5:
				s := step{op: keeperWrites[r.IntN(len(keeperWrites))], path: path, version: -1, limit: -1}
				op, _ := OpFor(s.op)
				original.apply(op, s.body())
			default:
				original.step()
			}
		}
		for _, entry := range original.changes {
			f.mustMirror(wire.MirrorRequest{Step: wire.MirrorTransactions, Entries: wire.AppendBuffer(nil, entry)})
		}
		if sameNodes(t, seed, original.tree, f.tree); t.Failed() {
			return
		}
	}
}

// TestMirrorStepsForZooKeeper: steps that change no znode create a session, so that ZooKeeper servers confirm them. The
// others still contain their changes.
func TestMirrorStepsForZooKeeper(t *testing.T) {
	f := newFixture(t)
	f.keepChanges = true
	f.apply(OpCreate, createBody("/a", "", 0, openACL))
	last := func() *zookeeper.Transaction {
		t.Helper()
		txn := new(zookeeper.Transaction)
		if !txn.Decode(f.changes[len(f.changes)-1]) {
			t.Fatal("the entry is malformed")
		}
		return txn
	}
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorStatus})
	if txn := last(); txn.Op != wire.OpCreateSession || txn.Session != uint64(f.lastZxid) {
		t.Errorf("a status request became operation %d of session %x, want a new session %x", txn.Op, txn.Session, f.lastZxid)
	}
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true})
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorClear, Copy: int64(f.tree.mirror.zxid)})
	deleted := false
	for c := range last().Changes {
		deleted = deleted || c.Op == wire.OpDelete && string(c.Path) == "/a"
	}
	if !deleted {
		t.Error("a deletion is missing")
	}
}

// A barrier changes nothing, but ZooKeeper servers that follow need an entry for each zxid. They get that of a failed write.
func TestBarrierForZooKeeper(t *testing.T) {
	f := newFixture(t)
	barrier, before := Barrier(1, 7), f.tree.Digest()
	var res Result
	f.tree.NoteChanges()
	f.tree.Apply(f.lastZxid+1, &barrier, nil, nil, &res)
	var entry zookeeper.Transaction
	if !entry.Decode(f.tree.AppendChanges(nil, f.lastZxid+1, &barrier, &res)) || entry.Op != wire.OpError || entry.Zxid != int64(f.lastZxid+1) {
		t.Errorf("a barrier became %+v", entry)
	}
	if res.Failed() || f.tree.Digest() != before {
		t.Errorf("a barrier has the result %v, or changes the tree", res.Err)
	}
}
