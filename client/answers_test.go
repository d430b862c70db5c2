package client

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestReplyOutOfOrderBreaksTheConnection: after such a reply, no later one can be matched to its request.
func TestReplyOutOfOrderBreaksTheConnection(t *testing.T) {
	c := &Client{slots: make(chan struct{}, 2), lastZxid: 5}
	c.watches.init(1)
	var sent []*request
	for xid := range int32(2) {
		sent = append(sent, &request{phase: phaseSent, xid: xid + 1, done: make(chan struct{}, 1)})
		c.slots <- struct{}{}
		c.sent.push(sent[xid])
	}
	event := wire.ReplyHeader{Xid: wire.XidEvent, Zxid: 9}.Append(nil)
	event = (&wire.WatcherEvent{Type: wire.EventNodeCreated, Path: []byte("/a")}).Append(event)
	if err := c.receive(event); err != nil || c.lastZxid != 5 {
		t.Errorf("after an event: %v, last zxid %d, want 5, because a later event may have the same zxid", err, c.lastZxid)
	}
	if err := c.receive(wire.ReplyHeader{Xid: 2, Zxid: 9}.Append(nil)); !errors.Is(err, ErrProtocol) {
		t.Errorf("the second reply came first: got %v, want %v", err, ErrProtocol)
	}
	if !errors.Is(sent[0].err, ErrConnectionLoss) {
		t.Errorf("the first request got %v, want %v", sent[0].err, ErrConnectionLoss)
	}
}

// TestOnlyWatchesThatTheServerHasAreRegistered: a watch that the server does not have would never fire.
func TestOnlyWatchesThatTheServerHasAreRegistered(t *testing.T) {
	for _, c := range []struct {
		kind watchKind
		err  error
		want int // the table with the watch, or -1 for none
	}{
		{watchData, nil, int(watchData)}, {watchData, ErrNoNode, -1}, {watchChild, ErrNoAuth, -1},
		{watchExist, nil, int(watchData)}, {watchExist, ErrNoNode, int(watchExist)},
		{watchExist, ErrConnectionLoss, -1},
	} {
		var watches registry
		watches.init(1)
		watches.register(&watchIntent{kind: c.kind, path: "/a", sink: newSink("/a", 1)}, c.err)
		got := slices.IndexFunc(watches.tables[:], func(table map[string][]*sink) bool { return len(table) > 0 })
		if got != c.want {
			t.Errorf("kind %d, %v: in table %d, want %d", c.kind, c.err, got, c.want)
		}
	}
}

// TestSessionIsResumedOnTheNextServer: the client presents its session and the last zxid it has
// seen. It does not present a session of a read-only server, because no other server knows it.
func TestSessionIsResumedOnTheNextServer(t *testing.T) {
	for _, readOnly := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			hellos := make(chan wire.ConnectRequest, 100)
			dialer := func(context.Context, string, string) (net.Conn, error) {
				clientEnd, serverEnd := net.Pipe()
				go answerOnce(serverEnd, readOnly, hellos)
				return clientEnd, nil
			}
			c, err := Dial(t.Context(), Options{Servers: []string{"a:1"}, ReadOnly: true, Dialer: dialer})
			require.NoError(t, err)
			_, _, err = c.Exists(t.Context(), "/a")
			assert.NoError(t, err)
			first, next := <-hellos, <-hellos
			want := int64(7)
			if readOnly {
				want = 0
			}
			if first.SessionID != 0 || next.SessionID != want || next.LastZxidSeen != 9 {
				t.Errorf("read-only %v: got session %d, then %d after zxid %d; want 0, %d and 9", readOnly,
					first.SessionID, next.SessionID, next.LastZxidSeen, want)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			_ = c.Close(ctx)
		})
	}
}

// answerOnce is a server that accepts a session and hangs up after it has answered exists.
func answerOnce(nc net.Conn, readOnly bool, hellos chan<- wire.ConnectRequest) {
	defer nc.Close()
	frame := func() []byte {
		var head [4]byte
		if _, err := io.ReadFull(nc, head[:]); err != nil {
			return nil
		}
		n, _ := wire.FrameLength(head, 1<<20) // 0 for the word isro
		body := make([]byte, n)
		_, _ = io.ReadFull(nc, body)
		return body
	}
	var hello wire.ConnectRequest
	r := wire.NewReader(frame())
	if hello.Decode(&r); !r.OK() {
		return
	}
	hellos <- hello
	response := wire.ConnectResponse{TimeoutMs: 9000, SessionID: 7, HasReadOnly: true, ReadOnly: readOnly}
	_, _ = nc.Write(wire.EndFrame(response.Append(wire.BeginFrame(nil)), 0))
	for request := frame(); len(request) >= wire.RequestHeaderBytes; request = frame() {
		xid, op := int32(binary.BigEndian.Uint32(request)), wire.OpCode(binary.BigEndian.Uint32(request[4:]))
		_, _ = nc.Write(wire.EndFrame(wire.ReplyHeader{Xid: xid, Zxid: 9,
			Err: wire.ErrNoNode}.Append(wire.BeginFrame(nil)), 0))
		if op == wire.OpExists {
			return
		}
	}
}
