package node

import (
	"slices"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
)

// settingsInForce returns the server's settings, with the limits that it has derived or adapted to its machine.
func (n *Node) settingsInForce() []inforce.Setting {
	o := &n.opt
	treeBytes := o.TreeBytesMax
	if disks := n.state.DiskLimit().Bytes(); disks > 0 && (treeBytes == 0 || disks < treeBytes) {
		treeBytes = disks
	}
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	duration := func(ms int32) string { return strconv.Quote((time.Duration(ms) * time.Millisecond).String()) }
	limits := map[string]string{
		"min_session_timeout":  duration(o.MinSessionMs),
		"max_session_timeout":  duration(o.MaxSessionMs),
		"max_connections":      strconv.Itoa(o.ClientsMax),
		"tree_bytes_max":       number(treeBytes),
		"watches_bytes_max":    number(o.WatchesBytesMax),
		"sessions_bytes_max":   number(o.SessionsBytesMax),
		"watch_history_bytes":  number(o.HistoryBytes),
		"result_history_bytes": number(o.ResultHistoryBytes),
	}
	all := slices.Clone(o.InForce())
	for i, s := range all {
		if limit := limits[s.Key]; limit != s.Value {
			all[i].Automatic = limit
		}
	}
	return all
}
