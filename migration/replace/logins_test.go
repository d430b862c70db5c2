package replace

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

func loginWith(password string) *peerlogin.Login {
	return &peerlogin.Login{
		Own:      &sasl.Credentials{User: "sync", Password: password},
		Callers:  sasl.NewDigestMD5ForLearners(map[string]string{"sync": "right"}),
		Required: true,
	}
}

// portsWith returns a stand-in that has only its ports. The test takes the place of its transport.
func portsWith(t *testing.T, login *peerlogin.Login) *server {
	t.Helper()
	s := &server{Options: &Options{}, ensemble: &Ensemble{Login: login}, ctx: t.Context()}
	s.ensemble.Network = peer.Options{ServerListener: listen(t), LeaderListener: listen(t)}
	s.elections, s.loginLog = newElections(s), newLoginLog(zerolog.Nop())
	s.links.events = make(chan func(*server), eventsMax)
	require.NoError(t, s.sharePorts())
	t.Cleanup(s.background.Wait)
	return s
}

// call sends an introduction, a login and a message, each of which may be nil, and hangs up. It returns who has got the
// connection.
func call(t *testing.T, port net.Listener, introduction []byte, login *peerlogin.Login, message []byte) string {
	t.Helper()
	caller, err := net.Dial("tcp", port.Addr().String())
	require.NoError(t, err)
	go func() {
		defer caller.Close()
		_, _ = caller.Write(introduction)
		_ = login.LogIn(caller) // a refused caller tries anyway
		_, _ = caller.Write(message)
	}()
	conn, err := port.Accept()
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	got, _ := io.ReadAll(conn)
	afterError, _ := io.ReadAll(conn)
	switch {
	case conn.(*sharedConn).handedOff.Load():
		return "the side for ZooKeepers"
	case len(got)+len(afterError) > 0:
		assert.Equal(t, message, got)
		return "the transport"
	}
	return "nobody"
}

func TestEveryEntranceNeedsTheLogin(t *testing.T) {
	network := portsWith(t, loginWith("right")).ensemble.Network
	hello := wire.AppendString(nil, strings.Repeat("hello", 10))
	follow := zookeeper.Packet{Kind: zookeeper.FollowerInfo, Data: zookeeper.LearnerInfo(3)}
	for name, c := range map[string]struct {
		port                  net.Listener
		introduction, message []byte
		want                  string
	}{
		"voter":            {network.ServerListener, wire.AppendLong(nil, 3), encode(standin.Vote{}), "ZooKeepers"},
		"borrower":         {network.LeaderListener, nil, follow.Append(nil), "ZooKeepers"},
		"stand-in's hello": {network.ServerListener, nil, hello, "transport"},
		"stand-in's link":  {network.LeaderListener, nil, hello, "transport"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, "nobody", call(t, c.port, c.introduction, nil, c.message))
			assert.Equal(t, "nobody", call(t, c.port, c.introduction, loginWith("wrong"), c.message))
			assert.Contains(t, call(t, c.port, c.introduction, loginWith("right"), c.message), c.want)
		})
	}
}

// TestRequestForACallBack: a ZooKeeper with a lower number hangs up after its introduction. A call back replaces that
// server's connection, so a stranger must not be able to ask for one.
func TestRequestForACallBack(t *testing.T) {
	for required, want := range map[bool]string{false: "ZooKeepers", true: "nobody"} {
		login := loginWith("right")
		login.Required = required
		port := portsWith(t, login).ensemble.Network.ServerListener
		assert.Contains(t, call(t, port, wire.AppendLong(nil, 1), nil, nil), want)
	}
}

func TestFailedLoginsAreLoggedOnce(t *testing.T) {
	var out bytes.Buffer
	log := newLoginLog(zerolog.New(&out))
	for range 10 {
		log.logRefusedCaller(errors.New("hung up"))
		log.logRefusedCaller(peerlogin.ErrSkipped)
		log.logRefusedCaller(peerlogin.ErrRefused)
		log.logOwnFailure("zk1:3888", peerlogin.ErrRefused)
	}
	assert.Equal(t, 3, strings.Count(out.String(), "\n"))
	assert.NotContains(t, out.String(), "hung up")
}
