package peer

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/zab"
)

func loginWith(password string) *peerlogin.Login {
	return &peerlogin.Login{
		Own:      &sasl.Credentials{User: "sync", Password: password},
		Callers:  sasl.NewDigestMD5ForLearners(map[string]string{"sync": password}),
		Required: true,
	}
}

// nextRefusal waits for a failed connection in one direction.
func (s *server) nextRefusal(dialled bool) error {
	for {
		if h := <-s.hellos; h.Refused != nil && h.Dialled == dialled {
			return h.Refused
		}
	}
}

func callPort(t *testing.T, l net.Listener) *connection {
	t.Helper()
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &connection{Conn: conn, frames: newFrameReader(conn, FrameBytesMax)}
}

func TestCallerThatSkipsTheLogin(t *testing.T) {
	s := cluster(t, 1)[0]
	s.opt.Login = loginWith("pw")
	s.opt.CheckHello = func(*Hello) (bool, error) {
		t.Error("the hello was considered")
		return true, nil
	}
	s.start(t)
	for p, l := range map[port]net.Listener{portElection: s.opt.ServerListener, portLeader: s.opt.LeaderListener} {
		conn := callPort(t, l)
		require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: 2, port: p}))
		_, err := conn.readHello()
		require.ErrorIs(t, err, peerlogin.ErrNotConfigured)
		answer, _ := io.ReadAll(io.LimitReader(conn.frames.r, 17))
		require.Len(t, answer, 16, "only an empty record of a login")
		assert.ErrorIs(t, s.nextRefusal(false), peerlogin.ErrSkipped)
	}
}

func TestCallersWithoutLoginDisplaceNoMember(t *testing.T) {
	a, b, ab, _ := linked(t, func(a, b *Options) { a.Login, b.Login = loginWith("pw"), loginWith("pw") })
	twin := callPort(t, b.opt.LeaderListener)
	require.NoError(t, twin.writeHello(a.newOwnHello(portLeader, nil)))
	_, err := twin.readHello()
	require.Error(t, err)

	oldest := callPort(t, b.opt.LeaderListener)
	for range handshakesMax {
		callPort(t, b.opt.LeaderListener)
	}
	_, err = oldest.readHello()
	require.Error(t, err)

	a.Send(ab, []zab.Message{{Kind: zab.Ping}})
	select {
	case <-b.messages:
	case ended := <-b.downs:
		t.Fatal(ended.why)
	}
}

func TestWrongPasswordIsReported(t *testing.T) {
	s := cluster(t, 2)
	s[0].opt.Login, s[1].opt.Login = loginWith("one"), loginWith("other")
	s[0].start(t)
	s[1].start(t)
	assert.ErrorIs(t, s[0].nextRefusal(true), peerlogin.ErrRefused)
	assert.ErrorIs(t, s[1].nextRefusal(false), peerlogin.ErrRefused)
}

func TestTLSIsNotTakenForAMissingLogin(t *testing.T) {
	s := cluster(t, 1)[0]
	s.opt.Login = loginWith("pw")
	s.start(t)
	_, err := callPort(t, s.opt.ServerListener).Write([]byte("\x16\x03\x01 a handshake"))
	require.NoError(t, err)
	assert.ErrorIs(t, s.nextRefusal(false), errOnlyOtherEncrypts)
}

// TestNeighbouringStepsOfLoginsConnect: during a rolling restart, the servers are one step apart.
func TestNeighbouringStepsOfLoginsConnect(t *testing.T) {
	all := loginWith("pw")
	steps := []*peerlogin.Login{nil, {Callers: all.Callers}, {Callers: all.Callers, Own: all.Own}, all}
	for i, next := range steps[1:] {
		s := cluster(t, 2)
		s[0].opt.Login, s[1].opt.Login = steps[i], next
		s[0].start(t)
		s[1].start(t)
		for range 2 { // one connection in each direction
			require.NoError(t, (<-s[0].hellos).Refused, "step %d", i)
		}
	}
}
