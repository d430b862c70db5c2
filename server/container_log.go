package server

import (
	"net"
	"net/netip"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
)

// servingPoll is how often announcePorts asks whether the server serves.
const servingPoll = 50 * time.Millisecond

// announcePorts logs the line of ZooKeeper for which tests with Testcontainers wait. They connect
// right after it, so it comes only once the server serves.
func announcePorts(n *node.Node, o *node.Options) {
	for !n.Serving() {
		if !wait.For(servingPoll, n.Done()) {
			return
		}
	}
	logBinding(o.Log, o.ClientAddress, n.ClientAddr().String())
	if o.TLS.Address != "" {
		logBinding(o.Log, o.TLS.Address, n.SecureAddr().String())
	}
}

// logBinding writes an address as Java does: NAME/IP:PORT. ZooKeeper names its wildcard address only
// if that comes from clientPort, and not from a server line. Tests wait for either form.
func logBinding(log zerolog.Logger, configured, bound string) {
	const prefix = "binding to port "
	name, _, _ := net.SplitHostPort(configured) // the server listens there
	_, port, _ := net.SplitHostPort(bound)
	ip, err := netip.ParseAddr(name)
	switch {
	case name == "" || ip.IsUnspecified():
		log.Info().Str("also", prefix+"/0.0.0.0:"+port).Msg(prefix + "0.0.0.0/0.0.0.0:" + port)
	case err == nil:
		log.Info().Msg(prefix + "/" + bound)
	default:
		log.Info().Msg(prefix + name + "/" + bound)
	}
}
