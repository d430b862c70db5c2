package disk

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// StandaloneDataError refuses a data directory that has clients' writes from a time when its server ran standalone under another
// server number.
type StandaloneDataError struct {
	Dir    string
	Znodes int
	Was    zxid.ServerID // the number under which the server ran alone
	Is     zxid.ServerID // its number in the node table
}

func (e *StandaloneDataError) Error() string {
	znodes := "1 znode"
	if e.Znodes != 1 {
		znodes = fmt.Sprintf("%d znodes", e.Znodes)
	}
	return fmt.Sprintf("%s has %s that clients wrote while this machine ran alone as server %d, but in the node table it is "+
		"server %d. To make that the cluster's data, give this machine the number %d in the node table on all machines; "+
		"servers without data then get a copy. If the other servers have data of their own, or you do not need this, see %s",
		e.Dir, znodes, e.Was, e.Is, e.Was, remedy.Procedure)
}

// setAsideUnusedStandaloneData handles a directory whose server has bootstrapped a cluster on its own, usually because it was started
// before it had a node table. If no client has written to it, setAsideUnusedStandaloneData sets its content aside, so that the server can
// join the other servers or bootstrap a cluster with them. If clients have written to it, the server keeps its data,
// and the others must join it.
func (d *Disk) setAsideUnusedStandaloneData(state *replica.State, rec *zab.Recovered) (setAside string, err error) {
	owner := d.dir.Identity().Server
	cfg, configZxid := NewestConfiguration(rec)
	alone := cfg != nil && len(cfg.Members) == 1 && cfg.Members[0].ID == owner
	znodes := 0
	if alone {
		znodes = countWrittenZnodes(state, rec)
	}
	// The directory counts as unused only if the members have never changed, so that the configuration is still that of
	// the bootstrap record. If the cluster once had more members, other servers may still be bound to it. A restored
	// directory never counts as unused: even with an empty tree, it ensures that new zxids are higher than those that
	// clients have seen.
	unusedCluster := alone && znodes == 0 && configZxid.Counter() == 0 && !cfg.AwaitsVoters()
	emptyAndRenumbered := cfg == nil && owner != d.opt.Server
	unused := unusedCluster || emptyAndRenumbered
	switch {
	case !unused && owner == d.opt.Server:
		return "", nil
	case cfg.AwaitsVoters() && alone:
		return "", fmt.Errorf("%w: %s was restored for server %d, but this is server %d. Correct the number of this server. "+
			"If the restore had the wrong number, move the directory's content aside, and restore again with this server's settings before you start it",
			datadir.ErrWrongServer, d.opt.Dir, owner, d.opt.Server)
	case !unused && znodes > 0:
		return "", &StandaloneDataError{Dir: d.opt.Dir, Znodes: znodes, Was: owner, Is: d.opt.Server}
	case !unused:
		return "", d.dir.WrongServerError(d.opt.Server)
	}
	if err = d.log.Close(); err == nil {
		setAside, err = d.dir.SetAside()
	}
	d.log = nil
	return setAside, errors.Join(err, d.dir.Close())
}

// NewestConfiguration returns the last configuration that a server has found, committed or not, and its record; nil for none.
func NewestConfiguration(rec *zab.Recovered) (*zab.Configuration, zxid.Zxid) {
	for _, r := range slices.Backward(rec.Tail) {
		if r.Kind == record.Transaction || len(r.Body()) == 0 {
			continue
		}
		if cfg, err := zab.DecodeConfiguration(r.Body()); err == nil {
			return cfg, r.Zxid
		}
	}
	return rec.Committed, rec.CommittedAt
}

// HasNoClientWrites reports whether a tree has nothing that clients have created or changed.
func HasNoClientWrites(state *replica.State) bool {
	return countWrittenZnodes(state, new(zab.Recovered)) == 0
}

// countWrittenZnodes returns how many znodes clients have created or changed, as far as that is known after a crash.
func countWrittenZnodes(state *replica.State, rec *zab.Recovered) int {
	n := CountClientZnodes(state.Tree)
	if n > 0 {
		return n
	}
	for m := range state.Tree.MirrorNodes {
		if m.Aversion > 0 || m.Version > 0 && string(m.Path) != "/zookeeper/config" {
			n++
		}
	}
	// The log of a server that was killed may not say that its last transactions are committed, but the only voter has
	// committed them.
	for _, r := range rec.Tail {
		if r.Kind != record.Transaction || lineage.EpochIDAssignedBy(r) != 0 {
			continue
		}
		switch tree.TransactionOp(r.Body()) {
		case tree.OpCreateSession, tree.OpAttachSession, tree.OpCloseSession:
		default:
			n++
		}
	}
	return n
}

// CountClientZnodes returns how many znodes clients have created. It does not count the znodes of an empty tree, the
// invitations for joining servers, or the list of epochs.
func CountClientZnodes(t *tree.Tree) int {
	system := tree.New().NodeCount()
	for range t.WithPrefix("/zookeeper/config/") {
		system++
	}
	return t.NodeCount() - system
}
