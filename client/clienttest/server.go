package clienttest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Action is what the server does with a request.
type Action int

// The actions.
const (
	Answer     Action = iota // answer as usual
	DropBefore               // hang up without carrying out the request
	DropAfter                // carry out the request, then hang up without a reply
	Ignore                   // never answer this or any later request of the connection
)

// Request is what a test sees of a request.
type Request struct {
	Op   wire.OpCode
	Path string // if the request begins with one
	Body []byte
}

// Server is an in-memory server. New creates one.
type Server struct {
	mu               sync.Mutex
	tree             *tree.Tree
	watches          *tree.WatchRegistry
	conns            map[tree.WatcherID]*conn
	refusing         bool
	decide           func(Request) Action
	wordReplies      map[string]string
	users            *sasl.DigestMD5
	goroutines       sync.WaitGroup
	lastID           tree.WatcherID
	forgedExtensions []byte
	grantedTimeoutMs int32 // the session timeout to grant; 0 means the one that the client requests
}

// settings apply to all transactions: they disable ACL checks, and allow the ACL scheme x509 and znodes with a TTL.
const settings = tree.SettingSkipACL | tree.SettingX509 | tree.SettingExtendedTypes

// New returns a server with an empty tree.
func New() *Server {
	return &Server{
		tree:        tree.New(),
		watches:     tree.NewWatchRegistry(),
		conns:       map[tree.WatcherID]*conn{},
		decide:      func(Request) Action { return Answer },
		wordReplies: map[string]string{},
		users:       sasl.NewDigestMD5(nil),
	}
}

// Dial connects to the server. It ignores the address.
func (s *Server) Dial(_ context.Context, _, _ string) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusing {
		return nil, errors.New("connection refused")
	}
	clientEnd, serverEnd := net.Pipe()
	s.start(serverEnd)
	return clientEnd, nil
}

// GrantTimeout makes the server grant this session timeout instead of the requested one.
func (s *Server) GrantTimeout(ms int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.grantedTimeoutMs = ms
}

// Listen serves a free port of the loopback interface until stop is called. It
// returns the address.
func (s *Server) Listen() (addr string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	s.goroutines.Go(func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			s.mu.Lock()
			if s.refusing {
				_ = nc.Close()
			} else {
				s.start(nc)
			}
			s.mu.Unlock()
		}
	})
	return l.Addr().String(), func() {
		_ = l.Close()
		s.Close()
	}, nil
}

// Close closes all connections and waits for the server's goroutines to end.
func (s *Server) Close() {
	s.Refuse(true)
	s.Drop()
	s.goroutines.Wait()
}

// Refuse makes the server refuse new connections, or accept them again.
func (s *Server) Refuse(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusing = on
}

// Drop closes all connections.
func (s *Server) Drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop()
}

func (s *Server) drop() {
	for _, c := range s.conns {
		_ = c.nc.Close()
	}
}

// Expire expires all sessions and closes all connections.
func (s *Server) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, session := range slices.Collect(s.tree.SessionsAfter(0)) {
		s.apply(&tree.Transaction{Op: tree.OpCloseSession, Session: session.ID})
	}
	s.drop()
}

// ExpireSession expires one session, and closes its connection. The argument is Client.SessionID.
func (s *Server) ExpireSession(session int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.apply(&tree.Transaction{Op: tree.OpCloseSession, Session: uint64(session)})
	for _, c := range s.conns {
		if c.reader.Session == uint64(session) {
			_ = c.nc.Close()
		}
	}
}

// Decide sets the function that chooses an Action for every request. With nil the
// server answers all of them.
func (s *Server) Decide(f func(Request) Action) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f == nil {
		f = func(Request) Action { return Answer }
	}
	s.decide = f
}

// ForgeExtensions creates an ordinary znode where zabkeeper lists its extensions, as any
// client of a ZooKeeper could do.
func (s *Server) ForgeExtensions(list []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgedExtensions = list
}

// Word sets the reply to a four-letter word.
func (s *Server) Word(word, reply string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wordReplies[word] = reply
}

// Users sets the passwords of the users who can log in with SASL.
func (s *Server) Users(passwords map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.users = sasl.NewDigestMD5(passwords)
}

// Sessions returns how many sessions are open.
func (s *Server) Sessions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tree.SessionCount()
}

// Data returns the data of a znode and whether it exists.
func (s *Server) Data(path string) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body := (&wire.PathWatchRequest{Path: []byte(path)}).Append(nil)
	reply, res := s.tree.Read(wire.OpGetData, body, &tree.Reader{Settings: settings}, nil)
	if res.Err != wire.OK {
		return "", false
	}
	r := wire.NewReader(reply)
	return string(r.Buffer()), true
}

// apply changes the tree. The caller holds mu.
func (s *Server) apply(txn *tree.Transaction) *tree.Result {
	txn.Settings |= settings
	var res tree.Result
	s.tree.Apply(s.tree.LastApplied()+1, txn, s.watches, s, &res)
	return &res
}

// WatchEvent implements tree.EventSink.
func (s *Server) WatchEvent(id tree.WatcherID, ev *tree.Event) {
	if c := s.conns[id]; c != nil {
		c.send(bytes.Clone(ev.Frame()))
	}
}

func (s *Server) forget(c *conn) {
	delete(s.conns, c.id)
	s.watches.RemoveWatcher(c.id)
}

// conn is one connection. Server.mu guards all fields after nc.
type conn struct {
	s        *Server
	id       tree.WatcherID
	nc       net.Conn
	reader   tree.Reader
	ids      []wire.ID
	out      [][]byte
	wake     chan struct{}
	closing  bool // close the connection once the queued output has been written
	ignoring bool // answer no more requests; see Ignore
	login    sasl.Conversation
}

func (s *Server) start(nc net.Conn) {
	s.lastID++
	c := &conn{s: s, id: s.lastID, nc: nc, wake: make(chan struct{}, 1), reader: tree.Reader{Settings: settings}}
	c.identify(wire.ID{Scheme: "ip", ID: "127.0.0.1"})
	s.conns[c.id] = c
	ended := make(chan struct{})
	s.goroutines.Go(func() { c.write(ended) })
	s.goroutines.Go(func() {
		c.read()
		s.mu.Lock()
		c.closing = true
		s.forget(c)
		s.mu.Unlock()
		close(ended)
	})
}

func (c *conn) write(ended <-chan struct{}) {
	defer c.nc.Close() //nolint:errcheck // the client notices
	for {
		c.s.mu.Lock()
		out, closing := c.out, c.closing
		c.out = nil
		c.s.mu.Unlock()
		for _, frame := range out {
			if _, err := c.nc.Write(frame); err != nil {
				return
			}
		}
		if closing {
			return
		}
		select {
		case <-c.wake:
		case <-ended:
		}
	}
}

// send queues bytes; the caller holds Server.mu.
func (c *conn) send(b []byte) {
	c.out = append(c.out, b)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) read() {
	in := bufio.NewReader(c.nc)
	var head [4]byte
	for first := true; ; first = false {
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return
		}
		if first {
			if word, ok := wire.FourLetterWord(head); ok {
				c.word(word)
				return
			}
		}
		n, ok := wire.FrameLength(head, wire.FrameBytesMax)
		if !ok {
			return
		}
		body := make([]byte, n)
		if _, err := io.ReadFull(in, body); err != nil {
			return
		}
		if first {
			ok = c.connect(body)
		} else {
			ok = c.handle(body)
		}
		if !ok {
			return
		}
	}
}

func (c *conn) word(word string) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	reply, ok := c.s.wordReplies[word]
	if !ok {
		reply = word + " is not executed because it is not in the whitelist.\n"
	}
	c.send([]byte(reply))
}

func (c *conn) connect(body []byte) bool {
	var hello wire.ConnectRequest
	r := wire.NewReader(body)
	if hello.Decode(&r); !r.OK() {
		return false
	}
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	hello.TimeoutMs = cmp.Or(s.grantedTimeoutMs, hello.TimeoutMs)
	txn := tree.Transaction{Op: tree.OpAttachSession, Session: uint64(hello.SessionID)}
	if hello.SessionID == 0 {
		txn.Op = tree.OpCreateSession
	}
	txn.Body = tree.AppendSessionBody(nil, hello.TimeoutMs, [wire.PasswordBytes]byte{}, uint64(c.id))
	res := s.apply(&txn)
	reply := wire.ConnectResponse{HasReadOnly: hello.HasReadOnly}
	if !res.Failed() {
		c.reader.Session = res.Session.ID
		reply.SessionID, reply.TimeoutMs = int64(res.Session.ID), hello.TimeoutMs
	}
	c.send(wire.EndFrame(reply.Append(wire.BeginFrame(nil)), 0))
	return !res.Failed()
}
