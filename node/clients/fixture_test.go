package clients

import (
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// server is a Service whose environment the test controls: the clock, the event loop, and the order in which
// workers step.
type server struct {
	t                  testing.TB
	service            *Service
	now                time.Duration
	started            []worker.Worker
	submits            []byte // not applied yet
	round              uint64 // the current round of read indexes
	readIndexRequested bool   // a read index was requested
	wakes              int    // calls of Wake
	zxid               zxid.Zxid
	result             tree.Result
	clients            []*peer
}

func newServer(t testing.TB, change ...func(*Options)) *server {
	providers, err := auth.New(auth.Options{})
	require.NoError(t, err)
	o := Options{Server: 1, IDs: LocalSessionIDBase(1, [16]byte{1}, 1), Auth: providers, Files: noFiles{},
		MinSessionMs: 1000, MaxSessionMs: 60_000, HandshakeTimeout: 10 * time.Second,
		FrameBytesMax: wire.FrameBytesMax, OutstandingMax: 20_000, RequestsPerClient: 8192}
	for _, f := range change {
		f(&o)
	}
	first := replica.NewState()
	first.Watches = tree.NewWatchRegistry()
	srv := &server{t: t, now: time.Second, round: 1, zxid: zxid.New(1, 0)}
	srv.service = New(o, srv, state.New(first), srv)
	srv.service.SetMode(state.ReadWrite, false)
	return srv
}

// Now, WallMs, Random and Start implement worker.Host.
func (srv *server) Now() time.Duration { return srv.now }
func (srv *server) WallMs() int64      { return int64(srv.now / time.Millisecond) }
func (srv *server) Random(b []byte)    { clear(b) }

func (srv *server) Start(_ string, w worker.Worker) (wake func()) {
	srv.started = append(srv.started, w)
	return func() {}
}

// Submit, ReadIndex and Wake implement Loop.
func (srv *server) Submit(framed []byte) { srv.submits = append(srv.submits, framed...) }
func (srv *server) Wake(bool)            { srv.wakes++ }

func (srv *server) ReadIndex() uint64 {
	srv.readIndexRequested = true
	return srv.round
}

// apply applies submitted transactions: the first n, or all.
func (srv *server) apply(n int) {
	srv.service.state.Lock()
	for ; n != 0 && len(srv.submits) > 0; n-- {
		encoded, _, _ := tree.CutFramed(srv.submits)
		var txn tree.Transaction
		require.NoError(srv.t, tree.DecodeTransaction(encoded, &txn))
		srv.zxid++
		st := srv.service.state.Current()
		st.Zxid = srv.zxid
		st.Spans = record.ExtendSpans(st.Spans, srv.zxid)
		st.Tree.Apply(srv.zxid, &txn, st.Watches, srv.service, &srv.result)
		if st.Results != nil {
			st.Results.Add(srv.zxid, &txn, &srv.result)
		}
		srv.service.Reply(txn.Request, srv.zxid, &txn, &srv.result)
		if !srv.result.Failed() {
			switch txn.Op {
			case tree.OpCreateSession, tree.OpAttachSession:
				srv.service.SessionMoved(srv.result.Session.ID, txn.Origin, txn.Request)
			case tree.OpCloseSession:
				srv.service.SessionClosed(&srv.result)
			default:
				srv.service.OnWriteApplied(&txn, &srv.result)
			}
		}
		_, srv.submits, _ = tree.CutFramed(srv.submits) // there may be new ones by now
	}
	srv.service.state.PublishApplied()
	srv.service.state.Unlock()
	srv.service.Flush(false)
}

// grantReadIndex answers the syncs that asked for a read index.
func (srv *server) grantReadIndex() {
	srv.readIndexRequested = false
	srv.round++
	srv.service.state.RLock()
	srv.service.ReadIndexReached(srv.round - 1)
	srv.service.state.RUnlock()
	srv.service.Flush(false)
}

// settle steps all workers until nothing more happens.
func (srv *server) settle() {
	for moved := true; moved; {
		moved = false
		for _, w := range srv.started {
			for w.Step().State == worker.Again {
				moved = true
			}
		}
		for _, client := range srv.clients {
			moved = client.step() || moved
		}
		if len(srv.submits) > 0 {
			srv.apply(-1)
			moved = true
		}
		if srv.readIndexRequested {
			srv.grantReadIndex()
			moved = true
		}
	}
}

// peer is a client and the socket between it and its server.
type peer struct {
	srv           *server
	conn          *Conn
	in            []byte       // sent by the client, but not read by the server yet
	disconnected  bool         // the client has disconnected
	out           []byte       // received by the client
	sendSpace     int          // free space in the socket for output
	pendingOutput []byte       // output that waits for the socket
	awake         bool         // Wake was called since the last step
	state         worker.State // the result of the last step
	closed        bool         // the server has closed the socket
	writeClosed   bool         // the server has closed its sending side

	recalled bool // the server has taken the client back from another cluster

	hungUp      bool // the client has disconnected, but the server has not read up to there
	undelivered int  // bytes that the socket has accepted, and the client's machine has not got
}

func (srv *server) dial() *peer {
	srv.t.Helper()
	return srv.dialFrom("10.0.0.1:5")
}

// dialFrom is dial for a client that the log names otherwise.
func (srv *server) dialFrom(remote string) *peer {
	srv.t.Helper()
	client := &peer{srv: srv, sendSpace: 1 << 30, awake: true}
	if client.conn = srv.service.Open(client, auth.Connection{Address: "10.0.0.1"}, remote); client.conn == nil {
		srv.t.Fatal("refused")
	}
	srv.clients = append(srv.clients, client)
	return client
}

// step steps the connection once and reports whether there was anything to do.
func (p *peer) step() bool {
	switch p.state {
	case worker.Done:
		return false
	case worker.Parked:
		if !p.awake {
			return false
		}
	case worker.Input:
		if len(p.in) == 0 && !p.disconnected && !p.closed {
			return false
		}
		if p.disconnected || p.closed {
			p.conn.ReceiveBuffer()
			p.conn.Received(0, errors.New("the connection is closed"))
			break
		}
		n := copy(p.conn.ReceiveBuffer(), p.in)
		p.in = p.in[n:]
		p.conn.Received(n, nil)
	}
	p.awake = false
	p.state = p.conn.Step().State
	return true
}

func (p *peer) Send(b []byte) (int, error) {
	n := min(len(b), p.sendSpace)
	p.sendSpace -= n
	p.out = append(p.out, b[:n]...)
	return n, nil
}

func (p *peer) SendRest(b []byte) { p.pendingOutput = append([]byte(nil), b...) }
func (p *peer) CloseWrite()       { p.writeClosed = true }
func (p *peer) Close()            { p.closed = true }
func (p *peer) Wake()             { p.awake = true }

func (p *peer) HungUp() bool          { return p.hungUp || p.disconnected }
func (p *peer) UndeliveredBytes() int { return p.undelivered }

// The other cluster never answers.
func (p *peer) Forward([]byte, []string) {}
func (p *peer) StopForwarding()          { p.recalled = true }

// allowOutput lets the client read this many bytes.
func (p *peer) allowOutput(n int) {
	p.sendSpace += n
	if accepted := min(len(p.pendingOutput), p.sendSpace); accepted > 0 {
		p.out = append(p.out, p.pendingOutput[:accepted]...)
		p.pendingOutput, p.sendSpace = p.pendingOutput[accepted:], p.sendSpace-accepted
		if len(p.pendingOutput) == 0 {
			p.pendingOutput = nil
			p.conn.OnSendDone(nil)
		}
	}
}

// write sends a request from the client.
func (p *peer) write(xid int32, op wire.OpCode, body []byte) {
	start := len(p.in)
	p.in = wire.RequestHeader{Xid: xid, Op: op}.Append(wire.BeginFrame(p.in))
	p.in = wire.EndFrame(append(p.in, body...), start)
}

// replies removes and returns the received replies as "xid:error", and events as "event".
func (p *peer) replies() (list []string) {
	for len(p.out) >= 4 {
		n := 4 + int(binary.BigEndian.Uint32(p.out))
		if n > len(p.out) {
			break
		}
		r := wire.NewReader(p.out[4:n])
		var h wire.ReplyHeader
		if h.Decode(&r); h.Xid == wire.XidEvent {
			list = append(list, "event")
		} else {
			list = append(list, fmt.Sprintf("%d:%d", h.Xid, h.Err))
		}
		p.out = p.out[n:]
	}
	return list
}

// connect sends the client's connect request, with an earlier session if there is one.
func (p *peer) connect(session wire.ConnectResponse) wire.ConnectResponse {
	req := wire.ConnectRequest{TimeoutMs: 10_000, SessionID: session.SessionID, Password: session.Password[:]}
	p.in = wire.EndFrame(req.Append(wire.BeginFrame(p.in)), 0)
	p.srv.settle()
	return p.readConnectResponse()
}

// readConnectResponse reads the reply to a connect request.
func (p *peer) readConnectResponse() (answer wire.ConnectResponse) {
	p.srv.t.Helper()
	if len(p.out) < 4 {
		return answer
	}
	n := 4 + int(binary.BigEndian.Uint32(p.out))
	r := wire.NewReader(p.out[4:n])
	answer.Decode(&r)
	p.out = p.out[n:]
	return answer
}

// connected returns a client with a session.
func (srv *server) connected() *peer {
	srv.t.Helper()
	client := srv.dial()
	if answer := client.connect(wire.ConnectResponse{}); answer.SessionID == 0 {
		srv.t.Fatal("no session")
	}
	return client
}

func create(path string, size int) []byte {
	return (&wire.CreateRequest{Path: []byte(path), Data: make([]byte, size), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}).Append(nil)
}

func get(path string) []byte { return (&wire.PathWatchRequest{Path: []byte(path)}).Append(nil) }

func set(path string) []byte {
	return (&wire.SetDataRequest{Path: []byte(path), Version: -1}).Append(nil)
}

func syncOf(path string) []byte { return (&wire.PathRequest{Path: []byte(path)}).Append(nil) }

// noFiles is a server that has removed all its files, and admits the token whose proof is "valid".
type noFiles struct{}

func (noFiles) ServeCopyRequest(*wire.CopyRequest) (wire.CopyResponse, error) {
	return wire.CopyResponse{}, wire.ErrNoNode
}
func (noFiles) BackupInvitationPath(_ uint64, proof []byte) string { return string(proof) }
func (noFiles) AdmitsBackup(invitation string) bool                { return invitation == "valid" }
