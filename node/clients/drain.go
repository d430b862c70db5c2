package clients

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
)

// drainingClients are the connections of a server that is about to stop. Only the event loop uses them.
type drainingClients struct {
	staying   []*Conn // still served
	leaving   []*Conn // accept no further requests, and get their last replies
	groupSize int     // how many begin to leave at a time
	inDoubt   int     // how many left with writes in flight, for example because no new leader came in time
}

// Clients leave in groups, so that they do not all arrive at the other servers at once.
const (
	groupsMax = 50
	groupMin  = 20
)

// StopAccepting begins a drain: the server refuses all further clients. Clients that have a session are served until the
// returned function disconnects them, one group in each call.
func (s *Service) StopAccepting() (disconnectGroup func() (remaining, inDoubt int)) {
	// Refuse new clients before listing the connections, so that the list includes every connection that gets a
	// session.
	s.serving.AdvanceShutdown(serving.Refusing)
	all := s.conns.All()
	d := &drainingClients{staying: all, groupSize: max(groupMin, len(all)/groupsMax+1)}
	return d.disconnectGroup
}

// disconnectGroup stops accepting the requests of one more group of clients, and closes the connections that have got
// all their replies (rule drain-leaves-no-doubt). It returns how many clients are still connected, and how many have
// disconnected without the reply to a write.
func (d *drainingClients) disconnectGroup() (remaining, inDoubt int) {
	n := min(d.groupSize, len(d.staying))
	d.leaving = append(d.leaving, d.staying[:n]...)
	d.staying = d.staying[n:]
	d.leaving = slices.DeleteFunc(d.leaving, func(c *Conn) bool {
		done := c.advanceDrain()
		if done && c.hasLostWriteReply() {
			d.inDoubt++
		}
		return done
	})
	return len(d.staying) + len(d.leaving), d.inDoubt
}

// hasLostWriteReply reports whether a connection has ended without the reply to a write.
func (c *Conn) hasLostWriteReply() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.delivery.LostWriteReply() {
		return true
	}
	return c.stage == closed && c.queue.Len() > 0
}

// advanceDrain takes a connection one step toward its end, and reports whether the process may end without harm to its
// client.
func (c *Conn) advanceDrain() (done bool) {
	if !c.isClient.Load() || c.isForwarded.Load() {
		return true // it has no session on this server
	}
	if c.s.conns.Find(c.id) == nil {
		return true // it has ended
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// Wait for the client to close its side, because closing the socket first could destroy the last replies.
	if c.stage == closed {
		now := c.s.host.Now()
		return int64(now) >= c.deadline.Load() && !c.delivery.MustLinger(now)
	}
	c.stage = max(c.stage, leaving)
	awaitsSession := !c.terms.established && c.attempt.Begun()
	if c.queue.Len() == 0 && !awaitsSession {
		// Tell the sidecar the current zxid. The other servers may have started after the connection's last reply, and
		// could not resume it from that far back.
		if c.sidecar != nil && c.stage < flushing {
			if told := c.sidecar.SendResumeZxid(c.s.state.Applied()); told {
				c.sendSoon()
			}
		}
		c.closeLettingSidecarResume()
	}
	return false
}
