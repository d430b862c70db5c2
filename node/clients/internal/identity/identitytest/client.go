// Package identitytest makes clients for the tests of other packages.
package identitytest

import (
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Server is what the parts of a connection share, on a server with an empty tree.
type Server struct {
	State      *state.Shared
	Log        *clientlog.Log
	authorizer *identity.Authorizer
	t          testing.TB
}

// NewServer returns a server with these ways to log in.
func NewServer(t testing.TB, o auth.Options) *Server {
	providers, err := auth.New(o)
	if err != nil {
		t.Fatal(err)
	}
	first := replica.NewState()
	first.Watches = tree.NewWatchRegistry()
	s := &Server{State: state.New(first), t: t}
	s.Log = clientlog.New(new(zerolog.Nop()), new(counters.Counters), func() time.Duration { return 0 })
	s.authorizer = identity.NewAuthorizer(auth.Gate{Logins: providers}, 0, s.State, s.Log, nil)
	return s
}

// Client returns a new client at 10.0.0.1.
func (s *Server) Client() *identity.Client {
	who := new(identity.Client)
	if err := who.Init(s.authorizer, auth.Connection{Address: "10.0.0.1"}, "10.0.0.1:5", tree.Reader{}); err != nil {
		s.t.Fatal(err)
	}
	return who
}
