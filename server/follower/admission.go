package follower

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// pollEvery is how often a starting follower looks for a leader.
const pollEvery = 50 * time.Millisecond

// findLeaderTimeout is how long a follower may look for the leader before it fails and says why it has found none.
const findLeaderTimeout = time.Minute

// certificateRefusal is in the texts with which crypto/tls refuses a certificate on either side. A remote alert has no type.
const certificateRefusal = "certificate"

// admissionWaiter describes how a Follower waits for a leader that accepts it.
type admissionWaiter struct {
	granted   func() bool
	whenSlow  func() error        // called once after reachTimeout; an error ends the wait
	whenLate  func() error        // called once if the wait takes longer than an election; an error ends the wait
	why       func() string       // why a connection has failed; "" if unknown
	refusal   func() refusal.Code // the code of that reason
	warn      func(string)        // tells the user of a problem that does not end the wait
	address   string              // the follower's own, for which its certificate may be valid
	uninvited error               // why the follower has no invitation; some clusters require none
	hasToken  bool                // the user has given it a token
}

// await returns nil once a leader has admitted the follower.
func (a admissionWaiter) await(ctx context.Context) error {
	var slow, late, warned bool
	for began := time.Now(); !a.granted(); time.Sleep(pollEvery) {
		if ctx.Err() != nil {
			return errors.New("this command was stopped before it had found the cluster's leader")
		}
		waited := time.Since(began)
		if !slow && waited > reachTimeout {
			slow = true
			if err := a.whenSlow(); err != nil && !a.granted() {
				return err
			}
			continue // the check takes time, so look again whether the follower was admitted
		}
		if slow && !warned {
			warned = a.warnOfCertificate()
		}
		if waited <= remote.ElectionTimeout {
			continue
		}
		if !late {
			late = true
			if err := a.whenLate(); err != nil {
				return err
			}
		}
		why, code := a.why(), a.refusal()
		switch {
		case code == refusal.NoToken && a.uninvited != nil:
			return fmt.Errorf("this command could not invite its follower: %w", a.uninvited)
		case code == refusal.BadToken && a.hasToken:
			return replica.ErrToken
		case code == refusal.NoToken, strings.Contains(why, peerlogin.ErrLogin.Error()):
			return fmt.Errorf("this command cannot follow the cluster: %s", why)
		case waited >= findLeaderTimeout:
			return fmt.Errorf("the follower in this command does not find the cluster's leader: %s", a.withAdvice(why))
		}
	}
	return nil
}

// warnOfCertificate reports whether it has warned of a refused certificate. That does not end the wait, because the
// certificate may be that of a server which will not lead.
func (a admissionWaiter) warnOfCertificate() bool {
	why := a.why()
	if !strings.Contains(why, certificateRefusal) {
		return false
	}
	a.warn(fmt.Sprintf("%s; trying for up to %.0f seconds", why, findLeaderTimeout.Seconds()))
	return true
}

// withAdvice returns the given reason, followed by what the user should check. The reason is usually empty, because a
// firewall or NAT drops connections silently.
func (a admissionWaiter) withAdvice(why string) string {
	advice := "check that this machine can connect to the leader's two ports for servers, and what its log says. " +
		"A backup with --data on a member's machine needs no connection"
	if strings.Contains(why, certificateRefusal) {
		host, _, _ := net.SplitHostPort(a.address)
		advice = "both sides must trust each other's certificates, and this command's must be a server's, or valid for " + host
	}
	if why == "" {
		return advice
	}
	return why + "; " + advice
}

// queryOwnStatus asks the follower in this process why its connections fail.
func queryOwnStatus(ctx context.Context, self client.Dialer) *wire.ServerStatus {
	ctx, cancel := context.WithTimeout(ctx, remote.AskTime)
	defer cancel()
	status, err := client.Status(ctx, self, remote.ThisProcess)
	if err != nil {
		return &wire.ServerStatus{Why: "it does not answer"}
	}
	return status
}
