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

// A trial is a connection to a leader_port that ends before the hello. So it replaces no link, and
// no release logs a good one (design note "The next election is tried in advance").
const (
	// These texts are a question and the beginning of its answer. Releases before 0.13.0 answer
	// something else.
	trialQuestion = "try leader_port %d"
	trialAnswer   = "tried: "

	trialLookupWait  = time.Second
	trialRetryDelay  = 300 * time.Millisecond
	trialAnswerWait  = 40 * time.Second
	obstacleBytesMax = 600
)

// TryLink asks a follower of this server to connect to the leader_port of a candidate. It returns
// the address and what has failed there; "" if the follower has connected, or does not say.
func (t *Transport) TryLink(follower, candidate zxid.ServerID) (obstacle string) {
	ctx, cancel := context.WithTimeout(t.ctx, trialAnswerWait)
	defer cancel()
	answer, _ := t.Ask(ctx, follower, fmt.Appendf(nil, trialQuestion, candidate)) // empty after an error
	obstacle, understood := strings.CutPrefix(string(answer), trialAnswer)
	if !understood {
		return ""
	}
	return obstacle
}

// answerQuestion leaves all questions but that of TryLink to Options.Answer.
func (t *Transport) answerQuestion(from zxid.ServerID, text []byte) []byte {
	var candidate zxid.ServerID
	if _, err := fmt.Sscanf(string(text), trialQuestion, &candidate); err != nil {
		return t.opt.Answer(t.ctx, from, text)
	}
	leader := t.dialledLink(from)
	if leader == nil { // only this server's leader may make it dial
		return nil
	}
	obstacle := t.tryLeaderPort(candidate, leader)
	return []byte(trialAnswer + obstacle[:min(len(obstacle), obstacleBytesMax)])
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

// tryLeaderPort makes two attempts, because one may get lost. The second one waits as long as an
// election ever would. Neither changes the timeouts of real dials.
func (t *Transport) tryLeaderPort(candidate zxid.ServerID, leader *link) (obstacle string) {
	for _, timeout := range []time.Duration{2*dialTimeout + t.dialTimeouts.Allowance(candidate), t.dialTimeouts.Longest()} {
		if obstacle != "" {
			pause(t.ctx, trialRetryDelay, nil)
		}
		for _, place := range t.roster.Load().peers[candidate].Places {
			address := t.resolveUnspecified(candidate, place.LeaderAddress)
			step, err := t.tryAddress(address, timeout, leader)
			lacksFiles := errno.Is(err, syscall.EMFILE) // an election would take some from clients
			if err == nil || lacksFiles || t.ctx.Err() != nil {
				return ""
			}
			obstacle = describeFailure(address, step, err)
		}
	}
	return obstacle
}

func (t *Transport) tryAddress(address string, timeout time.Duration, leader *link) (dialStep, error) {
	resolver.Refresh(t.ctx, trialLookupWait, address)
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := t.opt.Dial(ctx, "tcp", address)
	if err != nil {
		return stepOfDial(err), err
	}
	defer socket.Abort(conn)
	defer closeWith(t.ctx, conn)()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return stepTCP, err
	}
	if err := t.opt.Login.LogIn(conn); err != nil {
		return stepLogin, asEncryptionError(conn, err)
	}
	if socket.TLSState(conn) != nil {
		return stepTLS, awaitAcceptance(conn)
	}
	// Without TLS, nothing says who has answered. But no proxy can tell two servers apart at one address.
	if reached, ok := conn.RemoteAddr().(*net.TCPAddr); ok && reached.String() == leader.conn.RemoteAddr().String() {
		return stepLookup, fmt.Errorf("it leads to server %d", leader.peer)
	}
	return stepTCP, nil
}

// awaitAcceptance hangs up, and waits until the other server does. In TLS 1.3, that server checks
// the caller's certificate only after the caller has finished its handshake.
func awaitAcceptance(conn net.Conn) error {
	_ = socket.CloseWrite(conn) // the read has the better reason
	_, err := conn.Read(make([]byte, 1))
	err = asEncryptionError(conn, err)
	if _, refused := errors.AsType[*EncryptionError](err); refused || isTimeout(err) {
		return err
	}
	return nil
}
