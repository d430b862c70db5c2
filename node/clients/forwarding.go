package clients

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// forward passes the client on to the cluster that this one copies, or that is taking its place. If
// there is none, it turns the client away. The copy answers nothing itself
// (design note "New servers proxy their clients").
func (c *Conn) forward() worker.State {
	c.s.state.RLock()
	m := c.s.state.Current().Tree.Mirror()
	_, moved, _ := m.Successor()
	servers := strings.FieldsFunc(m.Forward, func(r rune) bool { return r == ',' })
	c.s.state.RUnlock()
	if !moved && len(servers) == 0 {
		return c.rejectConnection()
	}
	if c.in.Err() != nil {
		return c.rejectConnection()
	}
	if c.s.AccessRules() != nil {
		c.who.Refuse(clientlog.Forwarded, clientlog.Details{})
	}
	c.isForwarded.Store(true)
	c.phase = forwarded
	c.socket.Forward(c.in.Bytes(), servers)
	return worker.Input
}

// awaitsOtherCluster reports whether the client was forwarded, and no server of the other cluster has answered yet.
func (c *Conn) awaitsOtherCluster() bool { return c.isForwarded.Load() && c.deadline.Load() != 0 }

// Forwarded reports whether a server of the other cluster has answered the client. If not, that cluster may have ended,
// and this one is about to take over. So the client waits here, and is not sent away: many clients pause for up to a
// second before they connect again.
func (c *Conn) Forwarded(answered bool) {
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
