package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// proxyToOtherCluster proxies the client to another cluster during a migration: to the cluster that this one copies, or to the one
// that is replacing this one. If there is no such cluster, it closes the connection. This server answers none of the
// client's requests itself (design note "New servers proxy their clients").
func (c *Conn) proxyToOtherCluster() worker.State {
	c.s.state.RLock()
	m := c.s.state.Current().Tree.Mirror()
	_, moved, _ := m.Successor()
	servers, tlsClients := m.ForwardsTo()
	c.s.state.RUnlock()
	if !moved && len(servers) == 0 {
		return c.rejectConnection()
	}
	if c.in.Err() != nil {
		return c.rejectConnection()
	}
	if len(servers) > 0 && c.client.Connection().TLS != nil && !tlsClients {
		c.client.LogRefusal(clientlog.NotForwarded, clientlog.Details{})
		return c.rejectConnection()
	}
	if c.s.AccessRules() != nil {
		c.client.LogRefusal(clientlog.Forwarded, clientlog.Details{})
	}
	c.isForwarded.Store(true)
	c.phase = forwarded
	c.socket.Forward(c.in.Bytes(), servers)
	return worker.Input
}

// awaitsOtherCluster reports whether the client was forwarded, and no server of the other cluster has answered yet.
func (c *Conn) awaitsOtherCluster() bool { return c.isForwarded.Load() && c.deadline.Load() != 0 }

// OnProxyResult receives the result of Socket.Forward: whether a server of the other cluster has answered the client. If
// none has, that cluster may have stopped, and this one may be about to take over. So the connection stays open, and
// its connect request is handled again. Closing it would be slower, because many clients pause for up to a second
// before they reconnect.
func (c *Conn) OnProxyResult(answered bool) {
	if answered {
		c.deadline.Store(0)
		c.in.Drop()
		c.in.Received(0, nil) // returns the buffer
		return
	}
	c.isForwarded.Store(false)
	c.phase = connecting
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		c.phase = ending
	}
}
