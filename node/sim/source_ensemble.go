package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// sourceEnsemble is a ZooKeeper ensemble that the cluster copies. It has ended, and its clients move to the
// cluster with their sessions.
type sourceEnsemble struct {
	tree     *tree.Tree          // the ensemble's tree after its last transaction
	sessions []byte              // MirrorSession records
	nodes    []byte              // a snapshot: MirrorNode records
	copied   int64               // the snapshot's last transaction
	log      []loggedTransaction // the transactions after it
	last     int64
}

type loggedTransaction struct {
	zxid  int64
	entry []byte
}

// originalEpoch is above all epochs that the cluster can reach in a run.
const originalEpoch = 1_000_000

// newSourceEnsemble returns an ensemble with a session for each client.
func newSourceEnsemble(r *rand.Rand, clients int) *sourceEnsemble {
	o := &sourceEnsemble{tree: tree.New(), copied: int64(zxid.New(originalEpoch, 7))}
	for n := range clients {
		id := sourceSessionID(n)
		o.sessions = (&wire.MirrorSession{ID: id, TimeoutMs: sessionTimeoutMs, Password: zookeeper.SessionPassword(id)}).
			Append(o.sessions)
		o.nodes = (&wire.MirrorNode{
			Path:  []byte(sourceEphemeralPath(n)),
			ACL:   openACL,
			Kind:  wire.NodeEphemeral,
			Owner: id,
		}).Append(o.nodes)
	}
	o.nodes = (&wire.MirrorNode{Path: []byte("/original"), ACL: openACL, Czxid: 1, Mzxid: 1, Pzxid: 1}).Append(o.nodes)
	copyID := o.apply(&wire.MirrorRequest{Step: wire.MirrorBegin})
	o.apply(&wire.MirrorRequest{Step: wire.MirrorSessions, Copy: copyID, Entries: o.sessions})
	o.apply(&wire.MirrorRequest{Step: wire.MirrorNodes, Copy: copyID, Entries: o.nodes})
	o.apply(&wire.MirrorRequest{Step: wire.MirrorFollow, Copy: copyID, Zxid: o.copied})
	o.last = o.copied
	for i := range 50 + r.IntN(100) {
		o.last++
		if i == 20 { // another leader
			o.last = int64(zxid.New(originalEpoch+1, 1))
		}
		entry := zookeeper.AppendTransaction(nil, &zookeeper.Transaction{Session: sourceSessionID(0), Zxid: o.last}, o.randomChange(i, r))
		o.log = append(o.log, loggedTransaction{o.last, entry})
		o.apply(&wire.MirrorRequest{Step: wire.MirrorTransactions, Entries: wire.AppendBuffer(nil, entry)})
	}
	return o
}

// originalServer is the server number of the original ensemble. ZooKeeper puts it into the top byte of its session ids.
const originalServer = 1

// sourceSessionID returns the id of the session that client n has on the original ensemble.
func sourceSessionID(n int) uint64 { return originalServer<<56 | uint64(n+1) }

// sourceEphemeralPath returns the path of the ephemeral znode that client n has on the original ensemble.
func sourceEphemeralPath(n int) string { return fmt.Sprintf("/moves-%d", n) }

// apply applies one step of the copy to the original's own tree, and returns its zxid.
func (o *sourceEnsemble) apply(req *wire.MirrorRequest) int64 {
	var res tree.Result
	z := o.tree.LastApplied() + 1
	o.tree.Apply(z, &tree.Transaction{
		Op:         tree.OpMirror,
		Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
		Body:       req.Append(nil),
	}, nil, nil, &res)
	invariant.Assert(!res.Failed(), "sim: step %d of the original: %v", req.Step, res.Err)
	return int64(z)
}

// randomChange returns a random change below /original.
func (o *sourceEnsemble) randomChange(i int, r *rand.Rand) []zookeeper.Change {
	c := zookeeper.Change{Path: fmt.Appendf(nil, "/original/%d", r.IntN(5)), Data: fmt.Append(nil, i), ACL: openACL}
	var node *wire.MirrorNode
	for n := range o.tree.MirrorNodes {
		if bytes.Equal(n.Path, c.Path) {
			node = n
			break
		}
	}
	switch {
	case r.IntN(10) == 0:
		return nil // the request failed
	case node == nil:
		// The value -1 makes the copy increment the parent's count of created children. So a copy that applied this
		// change twice would differ from the original.
		c.Op, c.Created = wire.OpCreate, -1
	case r.IntN(3) == 0:
		c.Op = wire.OpDelete
	default:
		c.Op, c.Version = wire.OpSetData, node.Version+1
	}
	return []zookeeper.Change{c}
}

// matchesTree reports whether a tree has the original's znodes, with all their fields.
func (o *sourceEnsemble) matchesTree(t *tree.Tree) bool {
	return bytes.Equal(encodeSourceZnodes(o.tree), encodeSourceZnodes(t))
}

func encodeSourceZnodes(t *tree.Tree) (all []byte) {
	for n := range t.MirrorNodes {
		if bytes.HasPrefix(n.Path, []byte("/original")) {
			all = n.Append(all)
		}
	}
	return all
}
