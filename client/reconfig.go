package client

import (
	"context"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// AnyConfig is the value of Reconfig.IfConfig that skips the check of the current configuration.
const AnyConfig int64 = -1

// Reconfig is a change of the ensemble's membership. Use either Members, the complete
// new list, or Joining and Leaving. Lines have the format of /zookeeper/config:
// server.N=host:quorumPort:electionPort[:role][;[clientHost:]clientPort].
type Reconfig struct {
	Joining []string // lines of servers to add, or to replace if the number is taken
	Leaving []string // numbers of servers to remove
	Members []string // lines of all servers
	// IfConfig is the version that the current configuration must have: the zxid on
	// its last line, or AnyConfig.
	IfConfig int64
}

// Reconfig changes the membership of the ensemble and returns the text of the
// new configuration. The server's settings decide who may do that.
func (c *Client) Reconfig(ctx context.Context, r Reconfig) (string, Stat, error) {
	req := c.newRequest(wire.OpReconfig)
	rec := wire.ReconfigRequest{Joining: commaList(r.Joining), Leaving: commaList(r.Leaving),
		NewMembers: commaList(r.Members), ConfigID: r.IfConfig}
	req.frame = rec.Append(req.frame)
	var res wire.DataResponse
	err := c.call(ctx, "reconfig", "", req, res.Decode)
	return string(res.Data), res.Stat, err
}

// commaList joins items with commas. It returns nil for an empty list, which ZooKeeper's
// client sends as null too.
func commaList(items []string) []byte {
	if len(items) == 0 {
		return nil
	}
	return []byte(strings.Join(items, ","))
}
