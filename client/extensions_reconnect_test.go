package client_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// changingServer has extensions on its first connection only, as if the client moved to
// another kind of server. It answers every request with success.
type changingServer struct {
	t      *testing.T
	mu     sync.Mutex
	dials  int
	seen   []wire.OpCode
	first  net.Conn
	served sync.WaitGroup
}

func (s *changingServer) Dial(context.Context, string, string) (net.Conn, error) {
	clientEnd, serverEnd := net.Pipe()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dials++
	if s.dials == 1 {
		s.first = serverEnd
	}
	hasExtensions := s.dials == 1
	s.served.Go(func() { s.serve(serverEnd, hasExtensions) })
	return clientEnd, nil
}

func (s *changingServer) serve(nc net.Conn, hasExtensions bool) {
	defer nc.Close()
	handshakeDone := false
	for {
		var head [4]byte
		if _, err := io.ReadFull(nc, head[:]); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(head[:]))
		if _, err := io.ReadFull(nc, body); err != nil {
			return
		}
		var answer []byte
		if !handshakeDone {
			answer = (&wire.ConnectResponse{TimeoutMs: 10_000, SessionID: 7}).Append(wire.BeginFrame(nil))
			handshakeDone = true
		} else {
			answer = s.answer(body, hasExtensions)
		}
		if _, err := nc.Write(wire.EndFrame(answer, 0)); err != nil {
			return
		}
	}
}

func (s *changingServer) answer(body []byte, hasExtensions bool) []byte {
	var h wire.RequestHeader
	r := wire.NewReader(body)
	h.Decode(&r)
	s.mu.Lock()
	s.seen = append(s.seen, h.Op)
	s.mu.Unlock()
	reply := wire.ReplyHeader{Xid: h.Xid, Zxid: 1}
	switch {
	case h.Op >= wire.OpLinearizable && !hasExtensions:
		s.t.Errorf("%v was sent to a server that does not have it", h.Op)
	case h.Op == wire.OpGetData && !hasExtensions:
		reply.Err = wire.ErrNoNode
	case h.Op == wire.OpGetData:
		data := wire.DataResponse{Data: wire.AppendExtensions(nil)}
		return data.Append(reply.Append(wire.BeginFrame(nil)))
	}
	return wire.AppendInt(reply.Append(wire.BeginFrame(nil)), 1)
}

// TestExtensionsAreAskedForOnEveryConnection: the next server may not have the extensions
// of the last one.
func TestExtensionsAreAskedForOnEveryConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := &changingServer{t: t}, t.Context()
		c, err := client.Dial(ctx, client.Options{Servers: []string{"a:1"}, Dialer: s.Dial})
		require.NoError(t, err)
		if n, err := c.DeleteRecursive(ctx, "/x", client.AnyVersion, 0); err != nil || n != 1 {
			t.Errorf("got %d, %v, want the request sent", n, err)
		}
		_ = s.first.Close()
		synctest.Wait()
		if _, err := c.DeleteRecursive(ctx, "/x", client.AnyVersion, 0); !errors.Is(err, client.ErrUnsupported) {
			t.Errorf("on the next connection: got %v, want %v", err, client.ErrUnsupported)
		}
		assert.NoError(t, c.Close(ctx))
		s.served.Wait()
	})
}

// TestCredentialsGoBeforeTheProbe: a server that requires authentication hangs up on
// anything else.
func TestCredentialsGoBeforeTheProbe(t *testing.T) {
	for _, limit := range []int{0, 4096} {
		synctest.Test(t, func(t *testing.T) {
			s, ctx := &changingServer{t: t}, t.Context()
			c, err := client.Dial(ctx, client.Options{Servers: []string{"a:1"}, Dialer: s.Dial, ReplyBytesMax: limit})
			require.NoError(t, err)
			synctest.Wait()
			err = c.AddAuth(ctx, "digest", []byte("bob:secret"))
			assert.NoError(t, err)
			err = c.Delete(ctx, "/x", client.AnyVersion)
			assert.NoError(t, err)
			synctest.Wait()
			assert.NoError(t, c.Close(ctx))
			s.served.Wait()
			want := []wire.OpCode{wire.OpAuth, wire.OpGetData, wire.OpDelete, wire.OpSetReplyLimit, wire.OpCloseSession}
			if limit > 0 {
				want[2], want[3] = want[3], want[2]
			}
			if !slices.Equal(s.seen, want) {
				t.Errorf("limit %d: got %v, want %v", limit, s.seen, want)
			}
		})
	}
}
