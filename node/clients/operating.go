package clients

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Client returns who is connected.
func (c *Conn) Client() tree.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return tree.ClientOf(c.idList)
}

// Session returns the client's session, or 0 if it has none or the connection is closing, and its address with the port.
func (c *Conn) Session() (id uint64, remote string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage < draining {
		id = c.session.Load()
	}
	return id, c.remote
}

// Grown returns the bytes that the connection's writes have added to the tree.
func (c *Conn) Grown() int64 { return c.grown.Load() }

// Watcher returns the connection's number in the registry of watches.
func (c *Conn) Watcher() tree.WatcherID { return tree.WatcherID(c.id) }

// Operator logs in a client without a session, unless scheme is empty, and returns an error unless it may manage the cluster.
// It logs a refusal, unless the client only tries whether it may.
func (c *Conn) Operator(scheme string, credentials []byte, tries bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if scheme != "" {
		ids, err := c.s.opt.Auth.Identify(scheme, credentials, &c.from)
		if err == nil {
			err = c.addIdentities(ids)
		}
		if err != nil {
			c.authFailed(scheme, err)
			return fmt.Errorf("the login with the scheme %.20q failed", scheme)
		}
	}
	refusal := c.s.gate().Admit(auth.Manage, &c.from, c.idList)
	if refusal == nil {
		c.deadline.Store(0) // the command has its own limits
		return nil
	}
	if !tries {
		_ = c.s.logRefusal(refusal, c.remote)
	}
	return refusal
}

// Sync asks the leader what is committed. The returned function reports whether this server has applied all of it.
func (s *Service) Sync() (reached func() bool) {
	round := s.loop.ReadIndex()
	s.loop.Wake(false)
	return func() bool { return s.reached.Load() >= round }
}

// EndLocalSessions ends the local sessions that match, and returns how many they were.
func (s *Service) EndLocalSessions(matches func(session uint64, c tree.Client) bool) (ended int) {
	for _, session := range s.locals.list() {
		if c := s.locals.connection(session.ID); c != nil && matches(session.ID, c.Client()) {
			s.locals.remove(session.ID)
			c.closeGracefully()
			ended++
		}
	}
	return ended
}

// connection returns the last connection of a session, or nil.
func (l *localSessions) connection(id uint64) *Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		return s.conn
	}
	return nil
}
