package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A probe tests in advance whether a follower could connect to another server's leader_port, should that server become
// the leader. The probing connection ends before the hello. So it replaces no link, and the probed server does not log
// a successful probe, whichever release it runs (design note "The next election is tried in advance").
const (
	// These texts are the question that asks for a probe, and the beginning of its reply.
	probeQuestion = "try leader_port %d"
	probeReply    = "tried: "

	probeLookupWait  = time.Second
	probeRetryDelay  = 300 * time.Millisecond
	probeReplyWait   = 40 * time.Second
	obstacleBytesMax = 600
)

// AskFollowerToProbe asks a follower of this server to probe the leader_port of a candidate for leadership. It returns the address
// and what has failed there. It returns "" if the follower has connected, or gives no usable reply.
func (t *Transport) AskFollowerToProbe(follower, candidate zxid.ServerID) (obstacle string) {
	ctx, cancel := context.WithTimeout(t.ctx, probeReplyWait)
	defer cancel()
	reply, _ := t.Request(ctx, follower, fmt.Appendf(nil, probeQuestion, candidate)) // empty after an error
	obstacle, understood := strings.CutPrefix(string(reply), probeReply)
	if !understood {
		return ""
	}
	return obstacle
}

// handlePeerRequest handles a question from another server. If AskFollowerToProbe has sent the question, it probes and replies. It
// passes all other questions to Options.Answer.
func (t *Transport) handlePeerRequest(from zxid.ServerID, text []byte) []byte {
	var candidate zxid.ServerID
	if _, err := fmt.Sscanf(string(text), probeQuestion, &candidate); err != nil {
		return t.opt.Answer(t.ctx, from, text)
	}
	leader := t.dialledLink(from)
	if leader == nil { // only this server's leader may make it dial
		return nil
	}
	obstacle := t.probeLeaderPort(candidate, leader)
	return []byte(probeReply + obstacle[:min(len(obstacle), obstacleBytesMax)])
}

// dialledLink returns a link that this server has opened to another one, or nil.
func (t *Transport) dialledLink(to zxid.ServerID) *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.links {
		if l.peer == to && t.accepted[to] == nil {
			return l
		}
	}
	return nil
}

// probeLeaderPort probes the leader_port of a candidate. It makes two attempts, because a packet may get lost. The second
// attempt has the longest timeout that a real election would use. Neither attempt changes the timeouts of real dials.
func (t *Transport) probeLeaderPort(candidate zxid.ServerID, leader *link) (obstacle string) {
	for _, timeout := range []time.Duration{2*dialTimeout + t.dialTimeouts.Allowance(candidate), t.dialTimeouts.Longest()} {
		if obstacle != "" {
			sleepUnlessSignaled(t.ctx, probeRetryDelay, nil)
		}
		for _, place := range t.roster.Load().peers[candidate].Addresses {
			address := t.replaceWildcardHost(candidate, place.LeaderAddress)
			step, err := t.probeAddress(address, timeout, leader)
			// A lack of file descriptors is no obstacle, because in a real election this server would free some by
			// closing clients' connections.
			lacksFiles := errno.Is(err, syscall.EMFILE)
			if err == nil || lacksFiles || t.ctx.Err() != nil {
				return ""
			}
			obstacle = describeDialFailure(address, step, err)
		}
	}
	return obstacle
}

func (t *Transport) probeAddress(address string, timeout time.Duration, leader *link) (dialStep, error) {
	resolver.Refresh(t.ctx, probeLookupWait, address)
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := t.opt.Dial(ctx, "tcp", address)
	if err != nil {
		return failedDialStep(err), err
	}
	defer socket.Abort(conn)
	defer closeOnCancel(t.ctx, conn)()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return stepTCP, err
	}
	if err := t.opt.Login.LogIn(conn); err != nil {
		return stepLogin, asEncryptionError(conn, err)
	}
	if socket.TLSState(conn) != nil {
		return stepTLS, closeAndAwaitPeerClose(conn)
	}
	// Without TLS, nothing identifies the server that has answered. But if the address resolves to the current
	// leader's, it cannot lead to the candidate: not even a proxy could tell the two servers apart.
	if reached, ok := conn.RemoteAddr().(*net.TCPAddr); ok && reached.String() == leader.conn.RemoteAddr().String() {
		return stepLookup, fmt.Errorf("it leads to server %d", leader.peer)
	}
	return stepTCP, nil
}

// closeAndAwaitPeerClose closes the sending side, and waits until the other server closes its side too. In TLS 1.3, the server
// checks the caller's certificate only after the caller has finished its handshake, so a refusal shows up only here.
func closeAndAwaitPeerClose(conn net.Conn) error {
	_ = socket.CloseWrite(conn) // ignore the error; the read below returns a more telling one
	_, err := conn.Read(make([]byte, 1))
	err = asEncryptionError(conn, err)
	if _, refused := errors.AsType[*EncryptionError](err); refused || isTimeout(err) {
		return err
	}
	return nil
}
