package clients

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/internal/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A znode or a list of children that outgrows the frame limit makes its clients reconnect for ever. This file applies that limit
// to requests, and traces long requests and replies to their znodes.

const (
	// keeperFrameBytesMax limits a multiRead of ClickHouse, which reads all entries of a table's queue at once.
	keeperFrameBytesMax = 15 << 20
	// setWatchesBytesMax limits a setWatches. Some clients renew all their watches in one, and could otherwise never reconnect.
	setWatchesBytesMax = 8 << 20

	// headersBytes is the length of a request's frame before its body.
	headersBytes = wire.FrameHeaderBytes + wire.RequestHeaderBytes
)

// nextRequest is input.frame with the limit for the request's operation.
func (c *Conn) nextRequest() (payload []byte, ok bool) {
	if payload, ok = c.in.frame(c.s.opt.FrameBytesMax); ok {
		return payload, true
	}
	b := c.in.bytes()
	if len(b) >= headersBytes {
		return c.in.frame(c.requestLimit(opOf(b[wire.FrameHeaderBytes:])))
	}
	c.in.need = headersBytes
	_, ok = wire.FrameLength([4]byte(b), max(c.frameBytesMax, setWatchesBytesMax))
	return nil, ok
}

func (c *Conn) requestLimit(op wire.OpCode) int {
	switch {
	case op == wire.OpSetWatches || op == wire.OpSetWatches2:
		return max(c.s.opt.FrameBytesMax, setWatchesBytesMax)
	case c.frameBytesMax == keeperFrameBytesMax && op != wire.OpMultiRead:
		return c.s.opt.FrameBytesMax
	}
	return c.frameBytesMax
}

// refuseFrame reports a request that is too long or has no valid length. Its first bytes usually have the path.
func (c *Conn) refuseFrame() {
	c.s.Counters.TooLong.Add(1)
	b := c.in.bytes()
	r := refusal{client: c.remote, size: int64(binary.BigEndian.Uint32(b)), limit: int64(c.frameBytesMax),
		setting: "frame_bytes_max", metric: "long_requests_refused"}
	if c.phase == inSession && len(b) >= headersBytes {
		op := opOf(b[wire.FrameHeaderBytes:])
		r.limit = int64(c.requestLimit(op))
		r.path = string(pathOf(op, b[headersBytes:]))
	}
	c.s.reportLong("request", "a client was disconnected, because its request is too long", r)
}

// nearsFrameLimit reports whether a message is long enough to warn of. ClickHouse has no such limit.
func (c *Conn) nearsFrameLimit(bytes int) bool {
	return bytes > c.s.opt.FrameBytesMax/4*3 && !c.reader.Keeper
}

// noteLongWrite warns of a write that will soon be refused if it grows. zabkeeper's own commands fill their multis on purpose,
// and so does a live migration with the batches that it copies (OpMirror). mu is held.
func (c *Conn) noteLongWrite(op wire.OpCode, body []byte) {
	size := wire.RequestHeaderBytes + len(body)
	if !c.nearsFrameLimit(size) || op == wire.OpMirror || op == wire.OpMulti && c.reader.Native {
		return
	}
	c.s.reportLong("request", "a write is close to the limit for requests", refusal{client: c.remote,
		path: string(pathOf(op, body)), size: int64(size), limit: int64(c.s.opt.FrameBytesMax), setting: "frame_bytes_max"})
}

// noteLongReply warns of a reply that is, or will soon be, too long for a client with the same limit as the server. A multiRead
// is long because of its client's batch, not because of one znode. mu is held.
func (c *Conn) noteLongReply(op wire.OpCode, path []byte, size int) {
	if !c.nearsFrameLimit(size) || op == wire.OpMultiRead || c.reader.Native {
		return
	}
	message := "a reply is close to the size at which Java clients hang up"
	if size > c.s.opt.FrameBytesMax {
		message = "a reply is so long that Java clients hang up, unless their jute.maxbuffer is higher than the server's"
	}
	c.s.reportLong("reply", message, refusal{client: c.remote, path: string(path), size: int64(size),
		limit: int64(c.s.opt.FrameBytesMax), setting: "the client's jute.maxbuffer"})
}

// LongMessage is a request or a reply that was close to its limit, or above it.
type LongMessage struct {
	Kind         string // "request" or "reply"
	Bytes, Limit int64

	path string
	at   time.Duration
}

// longMessagesKept is how many of the latest long messages are kept, each for another znode.
const longMessagesKept = 3

// reportLong logs a long message, and keeps it for LongMessages if it names a znode. Any lock may be held.
func (s *Service) reportLong(kind, message string, r refusal) {
	if r.path == "" {
		s.refused(message, r)
		return
	}
	r.code = diagnosis.LargeZnode
	s.refused(message, r)
	m := LongMessage{Kind: kind, Bytes: r.size, Limit: r.limit, at: s.host.Now()}
	m.path = strings.Clone(r.path[:min(len(r.path), printedPathBytesMax+1)])
	s.logLock.Lock()
	defer s.logLock.Unlock()
	s.longMessages = slices.DeleteFunc(s.longMessages, func(other LongMessage) bool { return other.path == m.path })
	s.longMessages = append(s.longMessages[max(0, len(s.longMessages)+1-longMessagesKept):], m)
}

// LongMessages returns the latest long messages within a time before now.
func (s *Service) LongMessages(within time.Duration) []LongMessage {
	since := s.host.Now() - within
	s.logLock.Lock()
	defer s.logLock.Unlock()
	return slices.DeleteFunc(slices.Clone(s.longMessages), func(m LongMessage) bool { return m.at < since })
}

// PathOf returns the path of a message for a client that has sent a four-letter word, and so has no login. Names that it
// could not list itself are replaced by an ellipsis, unless it is an operator. Names that the access rules hide from
// anonymous clients are always replaced, because the web page asks as an operator. The caller holds no lock.
func (c *Conn) PathOf(m *LongMessage) string {
	c.mu.Lock()
	isOperator := c.isAdmitted(auth.Manage)
	mayRead := c.isAdmitted(auth.UseTree) && c.s.state.Mode() == state.ReadWrite
	who := tree.Reader{Identities: c.reader.Identities, Settings: c.reader.Settings}
	c.mu.Unlock()
	anonymous := c.s.AccessRules().Guard(nil)
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	t := c.s.state.Current().Tree
	for end := range len(m.path) {
		if m.path[end] != '/' {
			continue
		}
		parent := wire.PathWatchRequest{Path: []byte(m.path[:max(end, 1)])}
		_, res := t.Read(wire.OpExists, parent.Append(nil), &who, nil)
		mayList := isOperator || mayRead && res.Err == wire.OK
		if !mayList || !anonymous.Allows(parent.Path, access.Read) {
			return printablePath(m.path[:end+1]) + "…"
		}
	}
	return printablePath(m.path)
}
