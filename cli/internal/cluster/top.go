package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// Top sends a request about the cluster's clients or servers. It first finds a server that accepts this user as an operator, and
// then sends the request to that server alone. A server that hangs therefore causes little delay, and the request is
// executed only once.
func (c *Cluster) Top(ctx context.Context, r top.Request) (*top.Answer, error) {
	r.Login = cmp.Or(c.topLogin(), r.Login)
	server, err := c.At(c.Addresses()).topServer(ctx, r)
	if err != nil {
		return nil, err
	}
	// The server handles the request in several steps, and each of them may take the request's whole timeout.
	steps := time.Duration(6)
	if r.Op == top.OpEnd {
		steps += top.EndTimeouts
	}
	a, err := c.askTop(ctx, server, r, steps*r.Timeout()+remote.AskTime)
	if err != nil {
		return nil, console.Failed(errors.New(wording.PrintableLine(fmt.Sprintf("%s: %s", server, Reason(err)))))
	}
	return a, nil
}

// topLogin returns the user's login for a top.Request, or nil if there is none or the request cannot contain it.
func (c *Cluster) topLogin() *top.Login {
	if c.scheme == "" || c.scheme == "sasl" { // a SASL login needs a session
		return nil
	}
	return &top.Login{Scheme: c.scheme, Credentials: c.credentials}
}

func (c *Cluster) askTop(ctx context.Context, server string, r top.Request, timeout time.Duration) (*top.Answer, error) {
	resolver.Await(ctx, server)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dial := c.Dialer
	if dial == nil {
		dial = client.DefaultDialer
	}
	nc, err := dial(ctx, "tcp", server)
	if err != nil {
		return nil, err
	}
	return top.Send(ctx, nc, r)
}

// hedgeDelay is how long checkInTurn waits for one server's reply before it also asks the next server.
const hedgeDelay = 250 * time.Millisecond

// checkResult is a server's reply to top.OpCheck.
type checkResult struct {
	server string
	err    error
}

// checkInTurn sends the check to one server after another, until one accepts it. It moves on when a server fails, or
// has not replied within hedgeDelay. It never cancels a check, so that it abandons no TLS handshake.
func (c *Cluster) checkInTurn(ctx context.Context, check top.Request, timeout time.Duration) <-chan checkResult {
	results := make(chan checkResult, len(c.Servers))
	accepted := make(chan struct{}, len(c.Servers))
	go func() {
		for _, server := range c.Servers {
			failed := make(chan struct{})
			go func() {
				_, err := c.askTop(ctx, server, check, timeout)
				if err == nil {
					accepted <- struct{}{}
				} else {
					close(failed)
				}
				results <- checkResult{server, err}
			}()
			select {
			case <-accepted:
				return
			case <-failed:
			case <-time.After(hedgeDelay):
			}
		}
	}()
	return results
}

func (c *Cluster) topServer(ctx context.Context, r top.Request) (string, error) {
	// Usually every server but the local one refuses the check. Quiet tells them not to log these refusals.
	check := top.Request{Op: top.OpCheck, Login: r.Login, Quiet: true}
	if r.Op == top.OpTrace || r.Op == top.OpSettings {
		// These change nothing, so they can be their own check. A server that is too old for them then fails it, and is not chosen.
		check.Op = r.Op
	}
	results := c.checkInTurn(ctx, check, max(remote.AskTime, r.Timeout()))
	reasons, refusing, unsupported := map[string]string{}, "", false
	causes, declined := map[string]error{}, false
	for range c.Servers {
		got := <-results
		if got.err == nil {
			return got.server, nil
		}
		reason := Reason(got.err)
		switch {
		case errors.Is(got.err, top.ErrNotOperator):
			refusing = got.server
		case errors.Is(got.err, top.ErrUnsupported):
			unsupported = true
			reason = c.Reason(ctx, got.server, got.err)
		case errors.As(got.err, new(*top.RefusedError)):
			declined = true
		}
		reasons[got.server] = wording.PrintableLine(reason)
		causes[got.server] = got.err
	}
	if refusing != "" { // this machine's server may be a member that the user has not listed
		for _, unlisted := range without(c.localServers(ctx), c.Servers) {
			if _, err := c.askTop(ctx, unlisted, check, remote.AskTime); err == nil {
				return unlisted, nil
			}
		}
	}
	unreachable := c.unreachable(c.Servers, reasons, causes)
	switch {
	case unsupported && r.Op == top.OpTrace: // the one server that accepts this user may be too old
		return "", console.Failed(errors.New(unreachable.describe("trace through")))
	case refusing != "":
		check.Quiet = r.Quiet
		if !r.Quiet {
			_, _ = c.askTop(ctx, refusing, check, remote.AskTime) // ask again without Quiet, so that the server logs the refusal
		}
		return "", console.Failed(c.adviseAdminRights(errors.New(reasons[refusing])))
	case unsupported, declined:
		return "", console.Failed(errors.New(unreachable.describe("ask")))
	}
	return "", console.Exit(console.StatusNoServers, unreachable)
}

// adviseAdminRights adds advice to a server's refusal of a top.Request.
func (c *Cluster) adviseAdminRights(refusal error) error {
	if c.scheme != "sasl" {
		return remote.NotOperator(refusal)
	}
	return fmt.Errorf("%w: this command cannot log in with SASL, even as a user of sasl.super_users; "+
		"run it on a server's machine as root or as the server's user, use the certificate of x509.super_user "+
		"or the password of super_digest, or add this machine's address to operators", refusal)
}

// OwnerText describes the client of a session in one printable line.
func OwnerText(o *top.Owner) string {
	text := "an unknown address"
	if o.Address != "" {
		text = o.Address
	}
	for _, name := range o.Identities {
		text += fmt.Sprintf(" %q", name)
	}
	switch {
	case o.Connected:
		text += fmt.Sprintf(", connected to server %d", o.Server)
	case o.Server == 0:
		text += ", not connected since the session was copied from another cluster"
	case o.Problem == "":
		text += fmt.Sprintf(", disconnected from server %d", o.Server)
	default:
		text += fmt.Sprintf(", last seen at server %d", o.Server)
	}
	if o.Problem != "" {
		text += " (" + o.Problem + ")"
	}
	return wording.PrintableLine(text)
}
