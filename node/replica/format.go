package replica

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file turns data format 3 on (design note "Only an operator turns a new format on"). Earlier
// releases stop at its first record, so the leader's check protects the cluster's availability, and
// not its data.

func asksForFormat(reconfig *tree.Transaction) bool {
	var req wire.ReconfigRequest
	body := wire.NewReader(reconfig.Body)
	req.Decode(&body)
	return string(req.Joining) == formats.SwitchRequest && len(req.Leaving)+len(req.NewMembers) == 0
}

// switchFormat returns what to propose in the place of a reconfig that asks for the format. It does not look for the session,
// which a follower may have applied before this leader.
func (r *Replica) switchFormat(txn *tree.Transaction) []byte {
	if txn.Settings&tree.SettingOperator == 0 {
		return refuseReconfig(txn, wire.ErrNoAuth)
	}
	if len(r.FormatObstacles()) > 0 {
		return refuseReconfig(txn, wire.ErrNewConfigNoQuorum)
	}
	txn.Op = tree.OpSetFormat
	txn.Format3 = true
	txn.Body = nil
	return tree.AppendTransaction(nil, txn)
}

// FormatObstacles names the servers that keep this leader from turning format 3 on. Only a connected server counts as able to read
// it, because any other may return with an earlier program.
func (r *Replica) FormatObstacles() (obstacles []string) {
	if r.state.Tree.Format3() {
		return nil
	}
	if r.diskFull { // the switch must be written down before any further record, so this leader would stop serving
		obstacles = append(obstacles, formats.FullDisk(uint32(r.opt.Zab.Self)))
	}
	connected := map[zxid.ServerID]bool{r.opt.Zab.Self: true}
	for _, f := range r.core.Followers() {
		connected[f.Server] = true
		switch {
		case f.Format >= formats.Newest:
		case f.Server >= HelperNumbers:
			obstacles = append(obstacles, fmt.Sprintf("a backup or another command (number %d) runs an earlier version", f.Server))
		default:
			obstacles = append(obstacles, fmt.Sprintf("server %d runs an earlier version", f.Server))
		}
	}
	for _, id := range r.servers() {
		if !connected[id] {
			obstacles = append(obstacles, fmt.Sprintf("server %d is not connected to the leader", id))
		}
	}
	return obstacles
}

// mayServe implements zab.Options.MayServe. Releases before 0.8.0 skip a record of a later format until their log writer reaches it,
// and their clients and backups must not see that tree.
func (r *Replica) mayServe(format uint8) bool {
	return format >= formats.Newest || !r.state.Tree.Format3()
}
