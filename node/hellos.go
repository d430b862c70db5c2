package node

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/node/peer"
)

// checkPeerHello is peer.Options.CheckHello. The engine decides, unless the program that runs this server objects.
func (n *Node) checkPeerHello(h *peer.Hello) (replace bool, err error) {
	if n.opt.CheckHello != nil {
		if err := n.opt.CheckHello(h); err != nil {
			return false, err
		}
	}
	replace, err = n.engine.CheckHello(h)
	isEmpty := n.disk.Identity().ClusterID == [16]byte{}
	if err != nil || !isEmpty || !isHelloFromLeader(h) {
		return replace, err
	}
	if h.Cluster != [16]byte{} && !n.opt.Realms.MayJoin(h.Realms) {
		return false, fmt.Errorf("server %d %s, unlike a new server by default; %s", h.Server, h.Realms, realms.Advice)
	}
	return replace, n.opt.Guard.Inherit(h.Protections)
}

// isHelloFromLeader reports whether a hello is the reply of the server that this one is about to follow.
func isHelloFromLeader(h *peer.Hello) bool { return h.Dialled && h.ElectionAddress == "" }
