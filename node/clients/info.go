package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Info is what operators see about a connection.
type Info struct {
	Remote         string // address and port
	Session        uint64 // 0 before there is one
	TimeoutMs      int32
	OpenedMs       int64 // since the Unix epoch
	Queued         int   // unanswered requests
	Received, Sent uint64
	WithTLS        bool
	Certified      bool // the client sent a certificate
	LastOp         wire.OpCode
	LastXid        int32
	LastZxid       zxid.Zxid
	LastResponse   time.Duration // when the last reply was written, by the server's clock
	LastLatency    time.Duration
	Latency        latency.Sum
}

// ID returns the connection's number, which is part of the number of each of its requests; see tree.RequestConnection.
func (c *Conn) ID() uint64 { return c.id }

// Info returns what operators see about c.
func (c *Conn) Info() Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats.OwnStats()
	tls := c.client.Connection().TLS
	return Info{
		Remote:       c.client.Remote(),
		Session:      c.session.Load(),
		TimeoutMs:    c.terms.timeoutMs,
		OpenedMs:     c.openedMs,
		Queued:       c.queue.Len(),
		Received:     s.Traffic.Received,
		Sent:         s.Traffic.Sent,
		WithTLS:      tls != nil,
		Certified:    tls != nil && len(tls.PeerCertificates) > 0,
		LastOp:       s.LastOp,
		LastXid:      s.LastXid,
		LastZxid:     s.LastZxid,
		LastResponse: s.LastResponse,
		LastLatency:  s.LastLatency,
		Latency:      s.Latency,
	}
}

// Client returns the client's address and identities.
func (c *Conn) Client() tree.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return tree.ClientOf(c.client.Identities())
}

// Session returns the client's session id, and its address with the port. The id is 0 if the client has no session, or
// the connection is closing.
func (c *Conn) Session() (id uint64, remote string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage < flushing {
		id = c.session.Load()
	}
	return id, c.client.Remote()
}

// VisiblePathFilter returns a function that reports whether the client may list every ancestor of a path. The function is not safe
// for concurrent use, and its caller holds no lock.
func (c *Conn) VisiblePathFilter() func(path string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.VisiblePathFilter()
}

// BytesAddedToTree returns the bytes that the connection's writes have added to the tree.
func (c *Conn) BytesAddedToTree() int64 { return c.treeGrowth.Load() }

// WatcherID returns the connection's number in the registry of watches.
func (c *Conn) WatcherID() tree.WatcherID { return tree.WatcherID(c.id) }

// Connections returns the connections in order of creation.
func (s *Service) Connections() []*Conn { return s.conns.All() }

// ConnectionCount returns the number of connections.
func (s *Service) ConnectionCount() int { return s.conns.Count() }

// SessionOf returns the session of the connection with this number, or 0.
func (s *Service) SessionOf(id tree.WatcherID) uint64 {
	if c := s.conns.Find(uint64(id)); c != nil {
		return c.session.Load()
	}
	return 0
}

// LocalSessions returns the sessions known only to this server, in order.
func (s *Service) LocalSessions() []tree.Session { return s.locals.List() }

// LocalSessionCount returns the number of sessions known only to this server.
func (s *Service) LocalSessionCount() int { return s.locals.Count() }

// TokenDeficit returns the state of the limit on new connections.
func (s *Service) TokenDeficit() TokenDeficit { return s.admitter.TokenDeficit() }
