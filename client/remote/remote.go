// Package remote talks to running servers, for commands and for a server that joins them. Every question has a time limit.
// An Asker queries and surveys them, a Membership changes the members, a StopCheck asks whether one may stop, and Walk reads a subtree.
//
// The package is not promised: its names may change in any release.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Cluster is a running cluster, with the credentials to use it.
type Cluster interface {
	Addresses() []string
	// Asker returns how to query the servers without a session, with the same TLS settings.
	Asker() Asker
	// Connect starts a session within a time limit. For an operator, it prefers servers that accept this user as one.
	Connect(context.Context, client.Options) (*client.Client, error)
}

// Self is a server's reply to the four-letter word self.
type Self struct {
	wire.ServerStatus
	Address string
}

// Ensemble returns the members with their addresses. A server that was started without a node table is the only member,
// and its client host is the host at which it answered.
func (s *Self) Ensemble() []wire.EnsembleServer {
	if len(s.Elsewhere) > 0 {
		return s.ensembleElsewhere()
	}
	own, err := wire.ParseEnsembleServer(s.Row)
	if len(s.Members) > 0 || !s.Member || err != nil {
		members := s.ServerStatus.Ensemble()
		for i, m := range members {
			members[i] = memberlist.WithoutFalsePlainPort(m)
		}
		return members
	}
	if host, _, err := net.SplitHostPort(s.Address); err == nil {
		own.ClientHost = host
		if own.SecurePort != 0 {
			own.SecureHost = host
		}
	}
	return []wire.EnsembleServer{own}
}

// ensembleElsewhere returns the members at the addresses in the server's settings instead of the stored addresses. If
// the cluster runs on a copy of another cluster's data, this keeps commands from reaching the original. Members that
// the settings omit are left out.
func (s *Self) ensembleElsewhere() []wire.EnsembleServer {
	members := (&wire.ServerStatus{Members: s.Elsewhere}).Ensemble()
	host, _, _ := net.SplitHostPort(s.Address) // valid, because the server has answered there
	stored := map[uint32]wire.EnsembleServer{}
	for _, m := range s.ServerStatus.Ensemble() {
		stored[m.Number] = m
	}
	for i := range members {
		m := &members[i]
		m.Observer = stored[m.Number].Observer
		if m.Number == s.Number && m.Addresses()[0].Anywhere() {
			m.Host = host
		}
	}
	return members
}

// Name returns how messages refer to the server: by its number if it has one, and otherwise by its address.
func (s *Self) Name() string {
	if s.Number == 0 {
		return s.Address
	}
	return fmt.Sprintf("server %d", s.Number)
}

// Mute reports whether a server accepted a connection and then did not answer, as a port that waits for TLS does.
func Mute(err error) bool {
	op, isOp := errors.AsType[*net.OpError](err)
	return errors.Is(err, context.DeadlineExceeded) && (!isOp || op.Op != "dial")
}

// Close ends a session, and does not wait long for that.
func Close(c *client.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_ = c.Close(ctx) // if this fails, the session expires
}

// OperatorFrameBytesMax is high, so that only the servers limit the length of requests.
const OperatorFrameBytesMax = 1 << 30

// NotOperator takes the error with which a server has refused an operator's request, and adds advice on how to get
// admin rights.
func NotOperator(refusal error) error {
	return fmt.Errorf("%w: log in as the super user with --auth or --cert, run this on a server's machine as root or as the server's user "+
		"and not through a tunnel, or add this machine's address to operators", refusal)
}

// ErrNotOperator is client.ErrNoAuth with that advice. It does not name the request, which means nothing to the user.
var ErrNotOperator = NotOperator(&client.OpError{Op: "this command needs admin rights", Err: client.ErrNoAuth})

// ElectionTimeout is how long an election may take, and how long a server may look for the others before it compares their
// encryption with its own.
const ElectionTimeout = 5 * time.Second
