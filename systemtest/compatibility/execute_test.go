package compatibility

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// observation is a reply, an event or another thing that happened to a client.
type observation struct {
	slot  int
	what  string // reply, event, connected, or a description of something else
	reply Reply
	req   *request // of a reply
	resp  wire.ConnectResponse
	size  int // of the answer to a handshake
}

// client is one slot while a program runs.
type client struct {
	conn             *RawConn
	session          int64
	password         []byte
	highestZxid      int64 // the highest zxid that the session has received
	zxidAtDisconnect int64 // highestZxid at the end of the last connection
	pending          []*request
}

// execution runs one program on one server.
type execution struct {
	server   *Server
	restart  bool // stepRestart restarts the server; otherwise it only closes the connections
	clients  [slots]client
	observed []observation // in the current step
}

// run carries out a program, and returns the observations of every step.
func run(server *Server, restart bool, program []step) ([][]observation, error) {
	e := &execution{server: server, restart: restart}
	transcript := make([][]observation, 0, len(program))
	var err error
	for i := range program {
		e.observed = nil
		if err = e.step(&program[i]); err != nil {
			break
		}
		transcript = append(transcript, e.observed)
	}
	e.cleanUp()
	return transcript, err
}

// cleanUp removes everything that the program created, including sessions.
func (e *execution) cleanUp() {
	for i := range e.clients {
		session := &e.clients[i]
		if session.conn == nil && session.session != 0 {
			e.open(i, session.session, session.password, 0, 20000)
		}
		if i == controlSlot && session.conn == nil {
			e.open(i, 0, make([]byte, 16), 0, 30000)
		}
		if i == controlSlot {
			e.clean()
		}
		if session.conn != nil {
			_ = session.conn.Request(1, wire.OpCloseSession, nil)
			for {
				if r, err := session.conn.ReadReply(); err != nil || r.Xid == 1 {
					break
				}
			}
			session.conn.Close()
		}
	}
}

func (e *execution) note(o observation) { e.observed = append(e.observed, o) }

func (e *execution) step(s *step) error {
	session := &e.clients[s.slot]
	switch s.kind {
	case stepConnect:
		e.hangUp(s.slot)
		e.open(s.slot, 0, make([]byte, 16), 0, s.timeoutMs)
	case stepReconnect:
		e.hangUp(s.slot)
		e.open(s.slot, session.session, session.password, session.zxidAtDisconnect, s.timeoutMs)
	case stepMoveSession:
		e.moveSession(s)
	case stepWrongPassword:
		e.hangUp(s.slot)
		wrong := slices.Clone(session.password)
		if len(wrong) > 0 {
			wrong[0] ^= 1
		}
		e.try(s.slot, &wire.ConnectRequest{TimeoutMs: s.timeoutMs, SessionID: session.session, Password: wrong, HasReadOnly: true})
	case stepFutureZxid:
		e.hangUp(s.slot)
		e.try(s.slot, &wire.ConnectRequest{LastZxidSeen: 1 << 62, TimeoutMs: s.timeoutMs, SessionID: session.session,
			Password: session.password, HasReadOnly: true})
	case stepProbe:
		e.try(s.slot, &wire.ConnectRequest{TimeoutMs: s.timeoutMs, SessionID: s.session,
			Password: s.password, HasReadOnly: !s.omitsReadOnly})
	case stepDrop:
		e.hangUp(s.slot)
	case stepExpire:
		e.hangUp(s.slot)
		if session.session != 0 {
			e.open(s.slot, session.session, session.password, session.zxidAtDisconnect, MinSessionMs)
			e.hangUp(s.slot)
			time.Sleep((MinSessionMs + 3*TickMs) * time.Millisecond)
		}
	case stepSend:
		e.send(s)
	case stepRestart:
		return e.restartServer(e.restart)
	case stepKill:
		return e.restartServer(true)
	case stepDump:
		e.dump(s.slot)
	}
	if slices.ContainsFunc(s.requests, func(r request) bool { return r.ends }) {
		e.awaitEnd(s.slot, s.has(wire.OpDeleteContainer))
	}
	if s.writes() {
		for i := range e.clients {
			e.barrier(i)
		}
	} else {
		e.barrier(s.slot)
	}
	return nil
}

// awaitEnd waits for the server to close the connection, and then closes it.
func (e *execution) awaitEnd(slot int, unanswered bool) {
	c := &e.clients[slot]
	if c.conn == nil {
		return
	}
	_, err := c.conn.ReadReplyWithin(e.timeout(unanswered))
	e.connectionEnded(slot, err)
}

// timeout is short only for answers that ZooKeeper may never send.
func (e *execution) timeout(unanswered bool) time.Duration {
	if unanswered && e.server.Name == ZooKeeper {
		return 200 * time.Millisecond
	}
	return replyTimeout
}

// restartServer closes every connection, and may also kill and start the server.
func (e *execution) restartServer(kill bool) error {
	for i := range e.clients {
		e.hangUp(i)
	}
	if kill {
		e.server.Kill()
		return e.server.Start()
	}
	return nil
}

// hangUp closes the slot's connection from the client's side.
func (e *execution) hangUp(slot int) {
	c := &e.clients[slot]
	if c.conn != nil {
		c.conn.Close()
		c.conn, c.pending = nil, nil
	}
	c.zxidAtDisconnect = c.highestZxid
}

// open connects the slot to a session; 0 stands for a new one.
func (e *execution) open(slot int, session int64, password []byte, seen int64, timeoutMs int32) {
	conn, resp, ok := e.handshake(slot, &wire.ConnectRequest{LastZxidSeen: seen, TimeoutMs: timeoutMs,
		SessionID: session, Password: password, HasReadOnly: true})
	if !ok || resp.SessionID == 0 {
		return
	}
	c := &e.clients[slot]
	if session == 0 {
		c.highestZxid, c.zxidAtDisconnect = 0, 0
	}
	c.conn, c.session, c.password = conn, resp.SessionID, resp.Password[:]
}

// handshake opens a connection. It reports whether the server accepted the session.
func (e *execution) handshake(slot int, req *wire.ConnectRequest) (*RawConn, wire.ConnectResponse, bool) {
	var resp wire.ConnectResponse
	conn, err := Dial(e.server.Address)
	if err != nil {
		e.note(observation{slot: slot, what: "no connection"})
		return nil, resp, false
	}
	if err = conn.Send(req.Append(nil)); err == nil {
		var b []byte
		if b, err = conn.ReadFrame(); err == nil {
			r := wire.NewReader(b)
			resp.Decode(&r)
			e.note(observation{slot: slot, what: "connected", resp: resp, size: len(b)})
			if resp.SessionID != 0 {
				return conn, resp, true
			}
			_, err = conn.ReadFrame()
		}
	}
	e.note(observation{slot: slot, what: "connect " + ending(err)})
	conn.Close()
	return nil, resp, false
}

// try carries out a handshake and closes the session.
func (e *execution) try(slot int, req *wire.ConnectRequest) {
	conn, _, ok := e.handshake(slot, req)
	if !ok {
		return
	}
	_ = conn.Request(1, wire.OpCloseSession, nil)
	if r, err := conn.ReadReply(); err == nil {
		e.note(observation{slot: slot, what: "reply", reply: r, req: &request{op: wire.OpCloseSession}})
	}
	_, err := conn.ReadFrame()
	e.note(observation{slot: slot, what: ending(err)})
	conn.Close()
}

// moveSession moves the session to a second connection while the first one is open.
func (e *execution) moveSession(s *step) {
	c := &e.clients[s.slot]
	old := c.conn
	c.conn = nil
	c.zxidAtDisconnect = c.highestZxid
	e.open(s.slot, c.session, c.password, c.zxidAtDisconnect, s.timeoutMs)
	if old == nil {
		return
	}
	if c.conn != nil {
		_, err := old.ReadFrame()
		e.note(observation{slot: s.slot, what: "old connection " + ending(err)})
	}
	old.Close()
}

// ending describes how a connection ended.
func ending(err error) string {
	switch {
	case err == nil:
		return "answered unexpectedly"
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE),
		errors.Is(err, net.ErrClosed):
		return "closed"
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "silent"
	}
	return err.Error()
}

// send writes all requests of a step together, and reads the replies.
func (e *execution) send(s *step) {
	session := &e.clients[s.slot]
	if session.conn == nil {
		e.note(observation{slot: s.slot, what: "not connected"})
		return
	}
	var out []byte
	for i := range s.requests {
		r := &s.requests[i]
		body := r.body
		if r.relative == relativeSeen && len(body) >= 8 {
			body = slices.Clone(body)
			binary.BigEndian.PutUint64(body, uint64(session.zxidAtDisconnect))
		}
		out = AppendRequest(out, r.xid, r.op, body)
		session.pending = append(session.pending, r)
	}
	if err := session.conn.Write(out); err != nil {
		e.connectionEnded(s.slot, err)
		return
	}
	for len(session.pending) > 0 && e.read(s.slot) {
	}
}

// barrier sends a ping and waits for the reply. All events that the last step caused for the client arrive
// before it.
func (e *execution) barrier(slot int) {
	c := &e.clients[slot]
	if c.conn == nil {
		return
	}
	c.pending = append(c.pending, &pingRequest)
	if err := c.conn.Request(wire.XidPing, wire.OpPing, nil); err != nil {
		e.connectionEnded(slot, err)
		return
	}
	for len(c.pending) > 0 && e.read(slot) {
	}
}

var pingRequest = request{xid: wire.XidPing, op: wire.OpPing, text: "barrier"}

// read reads one reply or event. It reports whether the connection is still open.
func (e *execution) read(slot int) bool {
	session := &e.clients[slot]
	r, err := session.conn.ReadReplyWithin(e.timeout(session.pending[0].tags&tagUnanswered != 0))
	if err != nil {
		e.connectionEnded(slot, err)
		return false
	}
	session.highestZxid = max(session.highestZxid, r.Zxid)
	if r.Xid == wire.XidEvent {
		e.note(observation{slot: slot, what: "event", reply: r})
		return true
	}
	req := session.pending[0]
	session.pending = session.pending[1:]
	if req != &pingRequest || r.Xid != wire.XidPing || r.Err != wire.OK {
		e.note(observation{slot: slot, what: "reply", reply: r, req: req})
	}
	return true
}

// connectionEnded records that a connection has ended.
func (e *execution) connectionEnded(slot int, err error) {
	e.note(observation{slot: slot, what: ending(err)})
	e.hangUp(slot)
}
