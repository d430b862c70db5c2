package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
)

// memberAndCommand returns server 1, and a command with the number 2 that accepts no connection.
func memberAndCommand(t *testing.T) (member, command *server) {
	s := cluster(t, 2)
	member, command = s[0], s[1]
	member.opt.Peers = []addressing.Contact{{ID: 2}}
	member.opt.Dial = func(context.Context, string, string) (net.Conn, error) {
		t.Error("the member has dialled the command")
		return nil, net.ErrClosed
	}
	command.opt.CallsOnly = true
	command.opt.ServerListener, command.opt.LeaderListener = nil, nil
	return member, command
}

// awaitHeartbeat repeats a heartbeat until it arrives, because those before a connection are dropped.
func awaitHeartbeat(from, to *server, round uint64) {
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			from.SendElection(to.opt.Self, &election.Message{Kind: election.Heartbeat, From: from.opt.Self, Round: round})
		case m := <-to.election:
			if m.Round == round {
				return
			}
		}
	}
}

// askForMessages sends the hello of a return connection for server 2.
func askForMessages(conn net.Conn) (Hello, error) {
	c := &connection{Conn: conn, frames: newFrameReader(conn, FrameBytesMax)}
	if err := c.writeHello(&Hello{Version: protocolVersion, Server: 2, CallsOnly: true, port: portReturn}); err != nil {
		return Hello{}, err
	}
	return c.readHello()
}

func TestCommandThatAcceptsNoConnection(t *testing.T) {
	member, command := memberAndCommand(t)
	member.opt.Login, command.opt.Login = loginWith("pw"), loginWith("pw")
	member.start(t)
	command.start(t)
	awaitHeartbeat(member, command, 1)
	awaitHeartbeat(command, member, 1)

	member.SetPeers(nil) // closes the return connection
	member.SetPeers(member.opt.Peers)
	awaitHeartbeat(member, command, 2)
}

func TestReturnConnectionNeedsTheLogin(t *testing.T) {
	member, _ := memberAndCommand(t)
	member.opt.Login = loginWith("pw")
	member.start(t)
	_, err := askForMessages(callPort(t, member.opt.ServerListener).Conn)
	require.ErrorIs(t, err, peerlogin.ErrNotConfigured)
	require.ErrorIs(t, (<-member.hellos).Refused, peerlogin.ErrSkipped)

	conn := callPort(t, member.opt.ServerListener).Conn
	require.ErrorIs(t, loginWith("wrong").LogIn(conn), peerlogin.ErrRefused)
	_, err = askForMessages(conn)
	require.Error(t, err)
}

func TestReturnConnectionNeedsACertificate(t *testing.T) {
	certs := newCertificates(t)
	member, command := memberAndCommand(t)
	member.opt.ServerListener = certs.Listener(member.opt.ServerListener, false)
	member.start(t)

	_, err := askForMessages(callPort(t, member.opt.ServerListener).Conn)
	require.Error(t, err, "without TLS")
	anonymous := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the server's check is under test
	_, err = askForMessages(tls.Client(callPort(t, member.opt.ServerListener).Conn, anonymous))
	require.ErrorContains(t, err, "certificate required")

	command.opt.Dial = certs.Dial
	command.start(t)
	awaitHeartbeat(member, command, 1)
}

func TestRefusedReturnConnectionGetsOnlyTheReason(t *testing.T) {
	member, _ := memberAndCommand(t)
	member.opt.CheckHello = func(h *Hello) (bool, error) {
		assert.True(t, h.Receives)
		return false, errors.New("no token")
	}
	member.start(t)
	conn := callPort(t, member.opt.ServerListener)
	require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: 2, CallsOnly: true, port: portReturn}))
	answer, err := conn.readHello()
	require.NoError(t, err)
	require.Contains(t, answer.refusal, "no token")
	_, err = conn.frames.next()
	require.ErrorIs(t, err, io.EOF)
}

// The transport keeps this rule even if CheckHello accepts the caller.
func TestMessagesOfAPeerWithAnAddressGoOnlyThere(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[1].start(t)
	awaitHeartbeat(s[0], s[1], 1)
	conn := callPort(t, s[0].opt.ServerListener)
	require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: 2, CallsOnly: true, port: portReturn}))
	_, err := conn.readHello()
	require.NoError(t, err)
	awaitHeartbeat(s[0], s[1], 2)
	_, err = conn.frames.next()
	require.ErrorIs(t, err, io.EOF)
}

// An earlier release would refuse a return connection, and advise its operator to compare the node tables.
func TestEarlierReleaseGetsNoReturnConnection(t *testing.T) {
	earlier, command := memberAndCommand(t)
	command.start(t)
	for range 3 {
		raw, err := earlier.opt.ServerListener.Accept()
		require.NoError(t, err)
		conn := &connection{Conn: raw, frames: newFrameReader(raw, FrameBytesMax)}
		h, err := conn.readHello()
		require.NoError(t, err)
		require.Equal(t, portElection, h.port)
		require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: 1, port: portElection}))
		require.NoError(t, (<-command.hellos).Refused)
		require.NoError(t, raw.Close())
	}
}

// A router with NAT may forget a connection without telling the server.
func TestNewerReturnConnectionReplacesAnOpenOne(t *testing.T) {
	member, _ := memberAndCommand(t)
	member.start(t)
	for range 2 {
		conn := callPort(t, member.opt.ServerListener)
		require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: 2, CallsOnly: true, port: portReturn}))
		_, err := conn.readHello()
		require.NoError(t, err)
		require.NoError(t, awaitFrame(member, conn))
	}
}

// awaitFrame is awaitHeartbeat for a bare connection of server 2.
func awaitFrame(from *server, conn *connection) error {
	arrived := make(chan error)
	go func() {
		_, err := conn.frames.next()
		arrived <- err
	}()
	for again := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-again:
			from.SendElection(2, &election.Message{Kind: election.Heartbeat, From: from.opt.Self})
		case err := <-arrived:
			return err
		}
	}
}
