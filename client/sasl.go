package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// SASL is a user name and password for DIGEST-MD5. The client never sends the password.
type SASL struct{ User, Password string }

// schemeSASL is the scheme that makes AddAuth log in with SASL.
const schemeSASL = "sasl"

func parseSASL(auth []byte) (SASL, error) {
	user, password, ok := strings.Cut(string(auth), ":")
	if !ok || user == "" {
		return SASL{}, fmt.Errorf("%w: sasl credentials must have the form user:password", ErrOptions)
	}
	return SASL{user, password}, nil
}

// isLoginRefused reports whether a login failed for good: the server refused it, or
// could not prove its own identity. Any other error is a broken connection.
func isLoginRefused(err error) bool {
	return errors.Is(err, ErrAuthFailed) || errors.Is(err, ErrAuthRequired) || errors.Is(err, sasl.ErrServer)
}

// login exchanges tokens until each side has proved that it knows the password.
func (s *SASL) login(exchange func(token []byte) ([]byte, error)) error {
	conversation := sasl.NewDigestMD5Client(s.User, s.Password)
	token, err := conversation.First()
	for done := false; !done; {
		if err != nil {
			return err
		}
		if token, err = exchange(token); err != nil {
			return err
		}
		if token == nil {
			return fmt.Errorf("%w: the server does not support SASL logins", errortext.InWords(ErrAuthFailed))
		}
		token, done, err = conversation.Respond(token)
	}
	return err
}

// addSASL logs in on the current connection. If the connection is replaced halfway,
// the conversation fails.
func (c *Client) addSASL(ctx context.Context, s SASL) error {
	return s.login(func(token []byte) ([]byte, error) {
		req := c.newRequest(wire.OpSASL)
		req.frame = (&wire.SASLToken{Token: token}).Append(req.frame)
		body, err := c.do(ctx, req)
		if err != nil {
			return nil, err
		}
		return tokenIn(wire.NewReader(body))
	})
}

// logInAgain repeats all logins on a new connection before anything else is sent. A
// refusal is final: the session must not silently continue without the identity.
func (c *Client) logInAgain(conn *connection) error {
	c.mu.Lock()
	logins := append([]SASL(nil), c.logins...)
	c.mu.Unlock()
	for i := range logins {
		xid := int32(0)
		err := logins[i].login(func(token []byte) ([]byte, error) {
			xid++
			return c.saslRequest(conn, xid, token)
		})
		if err == nil {
			continue
		}
		refused := isLoginRefused(err)
		// Only a bare code is the server's refusal. A server that requires logins sends the second one.
		if err == error(ErrAuthFailed) || err == error(ErrAuthRequired) { //nolint:errorlint // see above
			err = fmt.Errorf("%w; check the user name and the password", errortext.InWords(err))
		}
		err = fmt.Errorf("login of %q: %w", logins[i].User, errortext.InWords(err))
		if refused {
			c.mu.Lock()
			c.endByRefusal(conn.server, err)
			c.mu.Unlock()
		}
		return err
	}
	return nil
}

// endByRefusal makes a refused login the end of the client. The caller holds c.mu.
func (c *Client) endByRefusal(server string, reason error) {
	c.final = ErrAuthFailed
	if c.hasConnected() { // before that, Dial returns the reason
		c.final = &refusedLoginError{server, reason}
	}
}

// refusedLoginError is an ErrAuthFailed with its cause. Calls and watches get it, and may have nothing to do with logins.
type refusedLoginError struct {
	server string
	reason error
}

func (e *refusedLoginError) Error() string {
	return fmt.Sprintf("the client has ended, because it could not log in at %s: %v", e.server, e.reason)
}

func (*refusedLoginError) Unwrap() error { return ErrAuthFailed }

// saslRequest sends one token and reads the reply itself: the connection has no
// reader yet.
func (c *Client) saslRequest(conn *connection, xid int32, token []byte) ([]byte, error) {
	frame := wire.RequestHeader{Xid: xid, Op: wire.OpSASL}.Append(wire.BeginFrame(nil))
	frame = wire.EndFrame((&wire.SASLToken{Token: token}).Append(frame), 0)
	if err := conn.send(frame); err != nil {
		return nil, err
	}
	body, err := readFrame(conn.in, c.opt.ReplyBytesMax)
	if err != nil {
		return nil, err
	}
	var h wire.ReplyHeader
	r := wire.NewReader(body)
	if h.Decode(&r); r.OK() && h.Err != wire.OK {
		return nil, h.Err
	}
	if h.Xid != xid {
		return nil, fmt.Errorf("%w: reply %d to sasl request %d", ErrProtocol, h.Xid, xid)
	}
	return tokenIn(r)
}

func tokenIn(r wire.Reader) ([]byte, error) {
	var reply wire.SASLToken
	if reply.Decode(&r); !r.OK() {
		return nil, fmt.Errorf("%w: malformed reply to a sasl request", ErrProtocol)
	}
	return reply.Token, nil
}
