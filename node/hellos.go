package node

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/peer"
)

// greet is peer.Options.Greet. The engine decides, unless the program that runs this server objects.
func (n *Node) greet(h *peer.Hello) (replace bool, err error) {
	if n.opt.CheckHello != nil {
		if err := n.opt.CheckHello(h); err != nil {
			return false, err
		}
	}
	replace, err = n.engine.Greet(h)
	isEmpty := n.disk.Identity().ClusterID == [16]byte{}
	if err == nil && isEmpty && isLeader(h) {
		err = n.opt.Guard.Inherit(h.Protections)
	}
	if err != nil || n.opt.Realms == nil || !n.speaksForCluster(h) {
		return replace, err
	}
	err = n.opt.Realms.Hear(h.Realms, isEmpty)
	// If this server has data, it keeps the connection in spite of the error, because the cluster needs this server,
	// and its provisional Kerberos mode is safe.
	if err != nil && !isEmpty {
		n.log.Warn().Err(err).Msg("the server still refuses other Kerberos realms")
		return replace, nil
	}
	return replace, err
}

// speaksForCluster reports whether a hello may tell this server how its cluster treats Kerberos realms. The sender must
// have data, and this server must have dialed it. The sender must also be this server's leader, or be listed in this
// server's node table. Servers that merely connect here, or are not members, must not decide who can log in.
func (n *Node) speaksForCluster(h *peer.Hello) bool {
	isListed := slices.ContainsFunc(n.opt.Members, func(m engine.Member) bool { return m.ID == h.Server })
	return h.Dialled && h.Cluster != [16]byte{} && (isLeader(h) || isListed)
}

// isLeader reports whether a hello is the reply of the server that this one is about to follow.
func isLeader(h *peer.Hello) bool { return h.Dialled && h.ServerAddress == "" }
