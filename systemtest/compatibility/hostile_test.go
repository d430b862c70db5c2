package compatibility

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/wire"
)

// memoryGrowthMax is how many bytes a server's memory may grow during an attack. Bounded buffers need far less; memory for every
// socket, or for an announced length, would need far more.
const memoryGrowthMax = 256 << 20

func residentBytes(t *testing.T, s *Server) int64 {
	t.Helper()
	use, err := process.Read(s.PID())
	require.NoError(t, err)
	return use.Resident
}

// attack is something that no real client does. At its peak it calls serving, which checks that the server still serves others.
type attack struct {
	name string
	run  func(t *testing.T, s *Server, serving func())
}

// dialMany opens n connections and writes b on each.
func dialMany(t *testing.T, s *Server, n int, b []byte) []*RawConn {
	t.Helper()
	all := make([]*RawConn, n)
	for i := range all {
		c, err := Dial(s.Address)
		require.NoError(t, err)
		all[i] = c
		_ = c.Write(b)
	}
	return all
}

func hangUpAll(all []*RawConn) {
	for _, c := range all {
		c.Close()
	}
}

// frameStart returns the length of a frame, and perhaps its beginning.
func frameStart(length uint32, rest ...byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, length), rest...)
}

var refusedLengths = []uint32{wire.FrameBytesMax + 1, 1 << 24, 0x7fffffff, 0x80000000, 0xffffffff}

var attacks = []attack{
	{"refused lengths before a session", func(t *testing.T, s *Server, serving func()) {
		for _, n := range refusedLengths {
			all := dialMany(t, s, 100, frameStart(n, make([]byte, 1000)...))
			for _, c := range all {
				wantClosed(t, fmt.Sprintf("length %x", n), c)
			}
			hangUpAll(all)
		}
		serving()
	}},
	{"refused lengths in a session", func(t *testing.T, s *Server, serving func()) {
		for _, n := range refusedLengths {
			for range 10 {
				u := connect(t, s)
				_ = u.conn.Write(frameStart(n, make([]byte, 1000)...))
				u.wantClosed()
				u.conn.Close()
			}
		}
		serving()
	}},
	{"announced and never sent", func(t *testing.T, s *Server, serving func()) {
		all := dialMany(t, s, 1000, frameStart(wire.FrameBytesMax, 0, 0, 0, 0))
		for range 200 {
			u := connect(t, s)
			_ = u.conn.Write(frameStart(wire.FrameBytesMax, 0, 0, 0, 1))
		}
		serving()
		for _, c := range all {
			wantClosed(t, "a handshake that never comes", c)
		}
		hangUpAll(all)
	}},
	{"frames that never end", func(t *testing.T, s *Server, serving func()) {
		u := connect(t, s)
		frame := AppendRequest(nil, 1, wire.OpCreate, createRecord(createRowRoot(t, u)+"/x", strings.Repeat("x", 100_000), 0, openACL))
		var all []*user
		for range 100 {
			v := connect(t, s)
			_ = v.conn.Write(frame[:len(frame)/2])
			all = append(all, v)
		}
		serving()
		for i, v := range all { // half of the clients were only slow
			if i%2 == 0 {
				v.conn.Close()
				continue
			}
			_ = v.conn.Write(frame[len(frame)/2:])
			v.receive()
		}
	}},
	{"truncated records", attackWithRecords},
	{"half-open connections", func(t *testing.T, s *Server, serving func()) {
		hello := framed(newSession().Append(nil))
		for _, cut := range []int{0, 1, 4, 10, len(hello) - 1, len(hello)} {
			for _, c := range dialMany(t, s, 50, hello[:cut]) {
				_ = c.nc.Conn.(*net.TCPConn).CloseWrite()
				defer c.Close()
			}
		}
		for range 50 { // these end with a reset
			u := connect(t, s)
			u.send(wire.OpGetChildren, watchRecord("/", true))
			_ = u.conn.nc.Conn.(*net.TCPConn).SetLinger(0)
			u.conn.Close()
		}
		serving()
	}},
	{"5,000 idle sockets", func(t *testing.T, s *Server, serving func()) {
		all := dialMany(t, s, 5000, nil)
		serving()
		for _, c := range all {
			wantClosed(t, "a silent connection", c)
		}
		hangUpAll(all)
	}},
	{"garbage handshakes", func(t *testing.T, s *Server, serving func()) {
		for _, b := range [][]byte{{0, 0, 0, 0}, {0, 0, 0, 1, 7}, framed(make([]byte, 44)), framed(make([]byte, 28)),
			framed(make([]byte, 1<<19))} {
			hangUpAll(dialMany(t, s, 20, b))
		}
		serving()
	}},
	{"garbage words", func(t *testing.T, s *Server, serving func()) {
		for _, word := range []string{"xxxx", "RUOK", "GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc",
			"stmk\x00\x00", "ruok" + strings.Repeat("ruok", 10_000), "oper", "oper" + strings.Repeat("x", 200_000),
			"    ", "\r\n\r\n", "srvr\x00srvr"} {
			all := dialMany(t, s, 20, []byte(word))
			for i, c := range all {
				if i%2 == 0 { // the others hang up at once
					for _, err := c.ReadFrame(); err == nil; _, err = c.ReadFrame() {
					}
				}
			}
			hangUpAll(all)
		}
		serving()
	}},
	{"huge passwords", func(t *testing.T, server *Server, serving func()) {
		const others = 44 - 16 + 1
		for _, id := range []int64{0, 0x4711} {
			for range 20 {
				c := dial(t, server)
				resp, err := c.Connect(&wire.ConnectRequest{TimeoutMs: 5000, SessionID: id,
					Password: make([]byte, wire.FrameBytesMax-others), HasReadOnly: true})
				if err != nil || (resp.SessionID != 0) != (id == 0) {
					t.Errorf("a long password: got %+v, %v", resp, err)
				}
				c.Close()
			}
		}
		all := dialMany(t, server, 100, framed(append(make([]byte, 24), 0x7f, 0xff, 0xff, 0xff)))
		for _, c := range all {
			wantClosed(t, "a password that is missing", c)
		}
		hangUpAll(all)
		serving()
	}},
	{"unread replies", func(t *testing.T, s *Server, serving func()) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.set(path, strings.Repeat("x", 1_000_000), -1)
		var requests []byte
		for i := range int32(2000) {
			requests = AppendRequest(requests, i+1, wire.OpGetData, watchRecord(path, false))
		}
		for range 16 {
			v := connect(t, s)
			_ = v.conn.Write(requests)
		}
		serving()
	}},
}

// attackWithRecords sends every operation with truncated bodies, and with bodies that contain wrong lengths.
func attackWithRecords(t *testing.T, server *Server, serving func()) {
	session := connect(t, server)
	path := createRowRoot(t, session)
	bodies := [][]byte{createRecord(path, "data", 0, openACL), ttlRecord(path, 5, 7), setRecord(path, "data", 1),
		pathVersion(path, 0), watchRecord(path, true), modeRecord(path, 1), multiRecord(creating(path+"/a"),
			op{wire.OpCheck, pathVersion(path, 3)}), multiRecord(op{wire.OpGetData, watchRecord(path, true)}),
		make([]byte, 48), bytes.Repeat([]byte{0xff}, 48), bytes.Repeat([]byte{0x7f, 0xff, 0xff, 0xff}, 12)}
	codes := []wire.OpCode{wire.OpSASL, wire.OpError, wire.OpCreateSession, wire.OpCloseSession, -1000, 1<<31 - 1}
	for code := wire.OpCode(0); code <= 120; code++ {
		codes = append(codes, code)
	}
	for code := wire.OpCode(2000); code <= 2010; code++ {
		if code != wire.OpMirror { // this test may run as root, who may replace the tree
			codes = append(codes, code)
		}
	}
	for _, code := range codes {
		for _, body := range bodies {
			var out []byte
			for cut := range body {
				out = AppendRequest(out, int32(cut+1), code, body[:cut])
			}
			if err := session.conn.Write(out); err != nil { // the server closed the connection after the last body
				session = connect(t, server)
				_ = session.conn.Write(out)
			}
			_ = session.conn.Request(wire.XidPing, wire.OpPing, nil)
			for {
				r, err := session.conn.ReadReply()
				if err != nil && ending(err) != "closed" {
					t.Fatalf("operation %d: %v", code, err)
				}
				if err != nil {
					session.conn.Close()
					session = connect(t, server)
					break
				}
				if r.Xid == wire.XidPing {
					break
				}
			}
		}
	}
	serving()
}

// TestHostileFrames checks that the server still serves other clients during attacks, and that its memory stays
// bounded.
func TestHostileFrames(t *testing.T) {
	server := New(t, Zabkeeper, Configuration{})
	session := connectFor(t, server, MaxSessionMs)
	path := createRowRoot(t, session)
	before := residentBytes(t, server)
	for _, a := range attacks {
		t.Run(a.name, func(t *testing.T) {
			a.run(t, server, func() {
				v := *session
				v.t = t
				data := fmt.Sprint("during ", a.name)
				equal(t, "a write", v.set(path, data, -1), wire.OK)
				got, _ := v.get(path)
				equal(t, "a read", string(got), data)
				equal(t, "a new session", connect(t, server).read(wire.OpExists, path, false), wire.OK)
				*session = v
				if grown := residentBytes(t, server) - before; grown > memoryGrowthMax {
					t.Errorf("the server holds %d MiB more than before", grown>>20)
				} else {
					t.Logf("%d MiB more than before", grown>>20)
				}
			})
		})
		session.t = t
	}
	equal(t, "the server runs", server.Running(), true)
	server.Kill()
	require.NoError(t, server.Start())
	data, _ := session.reconnect().get(path)
	equal(t, "after a restart", string(data), "during "+attacks[len(attacks)-1].name)
}
