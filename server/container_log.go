package server

import (
	"net"
	"net/netip"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node"
)

// servingPoll is how often logBindingLinesOnceServing asks whether the server serves.
const servingPoll = 50 * time.Millisecond

// logBindingLinesOnceServing logs ZooKeeper's line "binding to port", for which tests that use Testcontainers wait. Those tests
// connect as soon as they see the line, so it is logged only once the server serves clients.
func logBindingLinesOnceServing(n *node.Node, o *node.Options) {
	for !n.ServesReadWrite() {
		if !wait.For(servingPoll, n.Done()) {
			return
		}
	}
	logBinding(o.Log, o.ClientAddress, n.ClientAddr().String())
	if o.TLS.Address != "" {
		logBinding(o.Log, o.TLS.Address, n.SecureAddr().String())
	}
}

// logBinding logs an address in Java's form, NAME/IP:PORT. For the wildcard address, ZooKeeper prints the NAME 0.0.0.0
// if the port comes from clientPort, and no NAME if it comes from a server line. Tests wait for either form, so the log
// line has both.
func logBinding(log zerolog.Logger, configured, bound string) {
	const prefix = "binding to port "
	name, _, _ := net.SplitHostPort(configured) // valid, because the server listens at this address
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
