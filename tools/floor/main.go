// Program floor does only what no replicated server can avoid: it reads requests, orders the writes, syncs them in the
// logs of three members, applies them to a map and answers. It has no sessions, versions, checks, elections or recovery.
// 'make bench-compare' puts the same load on it and on zabkeeper, to show what everything else costs.
//
//	floor MEMBER CLIENT-ADDRESS LEADER-ADDRESS LOG
//
// Member 1 leads and accepts two followers at LEADER-ADDRESS. There is no request that stops a member; end it with a
// signal.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/wire"
)

const followers = 2

// member is one of three servers. A batch is a frame of records. A record consists of a length, the number of a member,
// and the request of that member's client. Followers send their clients' records to the leader, and an empty frame for
// each batch that they have synced. The leader sends batches, and an empty frame when a majority has synced the last
// batch.
type member struct {
	number byte
	log    *os.File

	mu      sync.Mutex
	batch   []byte         // records that clients have sent since the last call of takeBatch
	waiting []*client      // the client of each record that is not answered yet, in order
	synced  [followers]int // how many batches each follower has synced
	changed *sync.Cond     // signals a change of batch or synced

	valuesMu sync.RWMutex
	values   map[string]*[]byte
}

// client is a connection of the load generator.
type client struct {
	*rawclient.Conn
	mu         sync.Mutex
	out        []byte
	hasAnswers bool // the current batch has replies for this client
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 {
		return errors.New("want MEMBER CLIENT-ADDRESS LEADER-ADDRESS LOG")
	}
	number, err := strconv.ParseUint(args[0], 10, 8)
	if err != nil {
		return err
	}
	m := &member{number: byte(number), batch: wire.BeginFrame(nil), values: map[string]*[]byte{}}
	m.changed = sync.NewCond(&m.mu)
	if m.log, err = os.Create(args[3]); err != nil {
		return err
	}
	errs := make(chan error)
	if number == 1 {
		go func() { errs <- m.lead(args[2]) }()
	} else {
		go func() { errs <- m.follow(args[2]) }()
	}
	go func() { errs <- m.accept(args[1]) }()
	return <-errs
}

func (m *member) accept(address string) error {
	l, err := net.Listen("tcp", address)
	for err == nil {
		var nc net.Conn
		if nc, err = l.Accept(); err == nil {
			go func() {
				_ = m.serve(&client{Conn: framed(nc)}) // until the client hangs up
				_ = nc.Close()
			}()
		}
	}
	return err
}

// framed returns a connection that reads and writes with zabkeeper's system calls, which are cheaper than those of
// package net.
func framed(nc net.Conn) *rawclient.Conn { return rawclient.New(socket.NewConn(nc), 64<<10) }

// takeBatch waits for records, and returns them as a frame. The given buffer is reused to collect the next batch.
func (m *member) takeBatch(spare []byte) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.batch) == wire.FrameHeaderBytes {
		m.changed.Wait()
	}
	full := wire.EndFrame(m.batch, 0)
	m.batch = wire.BeginFrame(spare[:0])
	return full
}

// emptyFrame is a follower's acknowledgement, and the leader's commit.
var emptyFrame = make([]byte, wire.FrameHeaderBytes)

func (m *member) lead(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	var peers [followers]net.Conn
	for i := range peers {
		if peers[i], err = l.Accept(); err != nil {
			return err
		}
		go m.receiveFromFollower(i, framed(peers[i]))
	}
	send := func(frame []byte) {
		for _, p := range peers {
			_, writeErr := p.Write(frame)
			err = errors.Join(err, writeErr)
		}
	}
	var batch []byte
	for n := 1; err == nil; n++ {
		batch = m.takeBatch(batch)
		send(batch)
		if err := m.store(batch[wire.FrameHeaderBytes:]); err != nil {
			return err
		}
		m.mu.Lock()
		for slices.Max(m.synced[:]) < n {
			m.changed.Wait()
		}
		m.mu.Unlock()
		send(emptyFrame)
		m.apply(batch[wire.FrameHeaderBytes:])
	}
	return err
}

// receiveFromFollower receives what a follower sends to the leader.
func (m *member) receiveFromFollower(follower int, c *rawclient.Conn) {
	for {
		frame, err := c.Next()
		if err != nil {
			return
		}
		m.mu.Lock()
		if len(frame) == 0 {
			m.synced[follower]++
		}
		m.batch = append(m.batch, frame...)
		m.mu.Unlock()
		m.changed.Signal()
	}
}

func (m *member) follow(address string) error {
	conn, err := net.Dial("tcp", address)
	for errors.Is(err, syscall.ECONNREFUSED) {
		time.Sleep(10 * time.Millisecond)
		conn, err = net.Dial("tcp", address)
	}
	if err != nil {
		return err
	}
	go func() {
		for frame := m.takeBatch(nil); ; frame = m.takeBatch(frame) {
			if _, err := conn.Write(frame); err != nil {
				return
			}
		}
	}()
	leader := framed(conn)
	var uncommitted []byte
	for {
		frame, err := leader.Next()
		if err != nil {
			return err
		}
		if len(frame) == 0 {
			m.apply(uncommitted)
			continue
		}
		uncommitted = append(uncommitted[:0], frame...)
		if err := m.store(uncommitted); err != nil {
			return err
		}
		if _, err := conn.Write(emptyFrame); err != nil {
			return err
		}
	}
}

func (m *member) store(batch []byte) error {
	if _, err := m.log.Write(batch); err != nil {
		return err
	}
	return syscall.Fdatasync(int(m.log.Fd()))
}

// apply carries out a batch that a majority has, and answers this member's clients.
func (m *member) apply(batch []byte) {
	var answered []*client
	m.mu.Lock()
	waiting := m.waiting
	m.mu.Unlock()
	ownRecords := 0
	m.valuesMu.Lock()
	for len(batch) > 0 {
		n := int(binary.BigEndian.Uint32(batch))
		from, request := batch[4], batch[5:5+n]
		batch = batch[5+n:]
		path, value := fields(request)
		v := m.values[string(path)]
		if v == nil {
			v = new([]byte)
			m.values[string(path)] = v
		}
		*v = append((*v)[:0], value...)
		if from != m.number {
			continue
		}
		c := waiting[ownRecords]
		ownRecords++
		c.mu.Lock()
		if header(request).op == wire.OpCreate {
			c.answer(header(request).xid, wire.OK, wire.AppendBuffer(nil, path))
		} else {
			c.answer(header(request).xid, wire.OK, zeroStat[:])
		}
		c.mu.Unlock()
		if !c.hasAnswers {
			c.hasAnswers = true
			answered = append(answered, c)
		}
	}
	m.valuesMu.Unlock()
	m.mu.Lock()
	m.waiting = slices.Delete(m.waiting, 0, ownRecords)
	m.mu.Unlock()
	for _, c := range answered {
		c.hasAnswers = false
		c.flush()
	}
}

// zeroStat is the Stat in every reply.
var zeroStat [wire.StatBytes]byte

type requestHeader struct {
	xid int32
	op  wire.OpCode
}

func header(request []byte) requestHeader {
	return requestHeader{int32(binary.BigEndian.Uint32(request)), wire.OpCode(binary.BigEndian.Uint32(request[4:]))}
}

// fields returns the path and the value of a create or set.
func fields(request []byte) (path, value []byte) {
	r := wire.NewReader(request[wire.RequestHeaderBytes:])
	return r.Buffer(), r.Buffer()
}

func (c *client) answer(xid int32, code wire.ErrorCode, body []byte) {
	start := len(c.out)
	c.out = wire.ReplyHeader{Xid: xid, Err: code}.Append(wire.BeginFrame(c.out))
	c.out = wire.EndFrame(append(c.out, body...), start)
}

func (c *client) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.out) > 0 {
		_, _ = c.Write(c.out) // serve notices if the client has gone
		c.out = c.out[:0]
	}
}

func (m *member) serve(c *client) error {
	if _, err := c.Next(); err != nil {
		return err
	}
	hello := wire.ConnectResponse{TimeoutMs: 30_000, SessionID: 1}
	if _, err := c.Write(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return err
	}
	var records, value []byte
	for {
		request, need, err := c.Whole()
		if err != nil {
			return err
		}
		if request != nil && len(request) < wire.RequestHeaderBytes {
			return io.ErrUnexpectedEOF
		}
		if request == nil { // everything received was read
			m.submit(c, records)
			records = records[:0]
			c.flush()
			if err := c.Fill(need); err != nil {
				return err
			}
			continue
		}
		h, code, body := header(request), wire.OK, []byte(nil)
		switch h.op {
		case wire.OpCreate, wire.OpSetData:
			records = append(binary.BigEndian.AppendUint32(records, uint32(len(request))), m.number)
			records = append(records, request...)
			continue
		case wire.OpGetData:
			value = m.get(value[:0], request)
			body = value
		case wire.OpPing, wire.OpCloseSession:
		default: // the load generator has finished, and wants to remove its nodes
			code = wire.ErrNoNode
		}
		c.mu.Lock()
		c.answer(h.xid, code, body)
		c.mu.Unlock()
	}
}

// get appends the reply to a read to dst.
func (m *member) get(dst, request []byte) []byte {
	path, _ := fields(request)
	m.valuesMu.RLock()
	defer m.valuesMu.RUnlock()
	if v := m.values[string(path)]; v != nil {
		dst = wire.AppendBuffer(dst, *v)
	}
	return append(dst, zeroStat[:]...)
}

// submit passes records of a client to the leader.
func (m *member) submit(c *client, records []byte) {
	if len(records) == 0 {
		return
	}
	m.mu.Lock()
	for rest := records; len(rest) > 0; rest = rest[5+binary.BigEndian.Uint32(rest):] {
		m.waiting = append(m.waiting, c)
	}
	m.batch = append(m.batch, records...)
	m.mu.Unlock()
	m.changed.Signal()
}
