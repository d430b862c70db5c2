// Package peerlogin lets one server log in to another with DIGEST-MD5, as ZooKeeper does with quorum.auth.
//
// A login happens at the beginning of a connection, and takes two round trips. This package does not wrap the
// connection, and neither signs nor encrypts what follows (design note "Servers log in before the hello"). It reads no
// byte beyond its own records, and needs a few kilobytes. The connection's owner sets the deadline, and closes the
// connection after an error. No error contains a password.
package peerlogin

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

var (
	// ErrLogin matches every failure except that of the connection itself.
	ErrLogin = errors.New("login between servers (quorum.auth)")
	// ErrRefused matches a login that was tried and refused, on either side.
	ErrRefused = fmt.Errorf("%w failed", ErrLogin)
	// ErrSkipped matches a caller that began with something other than the required login. It need not be a server.
	ErrSkipped = fmt.Errorf("%w is required", ErrLogin)
	// ErrNotConfigured is the error for a server that receives a login record although it has no logins configured; see
	// Begins.
	ErrNotConfigured = fmt.Errorf("%w is on at the other server, but not here; "+
		"use --zoocfg with a zoo.cfg that has the members' quorum.auth keys and JAAS file", ErrLogin)
)

// Login holds the settings for both directions: this server's logins to others, and their logins to this server. The
// methods of a nil Login succeed without using the connection.
type Login struct {
	Own      *sasl.Credentials // what this server logs in with; nil if it does not log in
	Callers  *sasl.DigestMD5   // who may log in to this server; nil if it expects no logins
	Required bool              // callers that do not log in are refused; it needs Callers
}

// IsRequired reports whether only callers with a password are admitted.
func (l *Login) IsRequired() bool { return l != nil && l.Required }

// LogIn returns nil once the other server has accepted this one, and has proved that it knows the password, too.
func (l *Login) LogIn(conn io.ReadWriter) error {
	if l == nil || l.Own == nil {
		return nil
	}
	conversation := sasl.NewDigestMD5Learner(l.Own.User, l.Own.Password)
	challenge, err := ask(conn, nil)
	if err != nil {
		return err
	}
	if challenge.status != inProgress {
		return fmt.Errorf("%w: the other server sent no challenge", ErrLogin)
	}
	response, _, err := conversation.Respond(challenge.token)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrLogin, err)
	}
	proof, err := ask(conn, response)
	if err != nil {
		return err
	}
	if proof.status != succeeded {
		return fmt.Errorf("%w: wrong password or unknown user: "+
			"the server refused the login of %q; check the user and password", ErrRefused, l.Own.User)
	}
	if _, _, err := conversation.Respond(proof.token); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return nil
}

// ask sends a token, and returns the reply.
func ask(conn io.ReadWriter, token []byte) (record, error) {
	if err := writeRecord(conn, inProgress, token); err != nil {
		return record{}, err
	}
	return readRecord(conn)
}

// Admit checks an incoming connection, and returns nil if the caller may proceed. The argument 'in' must be the
// buffered reader of conn. If the next bytes begin a login, Admit performs the server's side of it.
func (l *Login) Admit(conn net.Conn, in *bufio.Reader) error {
	if l == nil || l.Callers == nil {
		return nil
	}
	first, err := in.Peek(len(magic))
	switch {
	case Begins(first):
		return l.answer(conn, in)
	// Admit the caller even if the connection has ended, because a ZooKeeper hangs up to ask for a call back.
	case !l.Required:
		return nil
	case err != nil:
		return err
	}
	_ = writeRecord(conn, failed, nil) // so that a zabkeeper caller can report the missing login
	return fmt.Errorf("%w, but the caller at %s does not log in", ErrSkipped, hostOf(conn))
}

// answer performs the server's side of a login. The mechanism accepts or refuses the caller's second token.
func (l *Login) answer(conn net.Conn, in io.Reader) error {
	conversation := l.Callers.Begin()
	for {
		request, err := readRecord(in)
		if err != nil {
			return err
		}
		token, err := conversation.Respond(request.token)
		if err != nil {
			_ = writeRecord(conn, failed, nil) // the caller is refused in any case
			return fmt.Errorf("%w for the caller at %s: %w", ErrRefused, hostOf(conn), err)
		}
		if _, complete := conversation.Name(); complete {
			return writeRecord(conn, succeeded, token)
		}
		if err := writeRecord(conn, inProgress, token); err != nil {
			return err
		}
	}
}

// hostOf returns the caller's address without the port, so that all attempts of one caller fail with the same text,
// which is logged only once.
func hostOf(conn net.Conn) string {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	return host
}
