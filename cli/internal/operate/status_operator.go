package operate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// compareEvery limits how often --watch has the servers compare their settings.
const compareEvery = 5 * time.Second

// comparison is the servers' last comparison of their settings.
type comparison struct {
	at   time.Time
	rows []inforce.Row // nil unless the user is an operator
}

// withOperatorsFacts adds what the servers tell only an operator. For other users it changes nothing.
func (s *statusSource) withOperatorsFacts(ctx context.Context, servers []diagnosis.Server) []diagnosis.Server {
	hasOthers := slices.ContainsFunc(servers, func(s diagnosis.Server) bool { return s.Self != nil && len(s.Self.Members) > 1 })
	if hasOthers && !slices.ContainsFunc(servers, hangs) && time.Since(s.compared.at) >= compareEvery {
		s.compared.rows = nil
		if answer, err := s.askAsOperator(ctx, servers, top.OpSettings); err == nil {
			s.compared.rows = answer.Settings
		}
		s.compared.at = time.Now()
	}
	diagnosis.NoteOtherLogins(servers, s.compared.rows)
	return s.nameQuotas(ctx, servers)
}

// hangs reports whether a server accepts connections, but has not answered. A comparison would wait for it once more.
func hangs(s diagnosis.Server) bool {
	return s.Failure != nil && s.Failure.Code == diagnosis.NoAnswer && !s.NoConnection
}

// askAsOperator sends a request whose refusal no server logs.
func (s *statusSource) askAsOperator(ctx context.Context, servers []diagnosis.Server, op top.Op) (*top.Answer, error) {
	var named []string // the login goes only to the addresses that the user has chosen
	for i := range servers {
		if !servers[i].Advertised && servers[i].Answered() {
			named = append(named, servers[i].Address)
		}
	}
	if named == nil {
		return nil, errors.New("none of the named servers answers")
	}
	timeout := cmp.Or(s.timeout, remote.AskTime)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// A server that hangs must not use up the time, because the others' answers would be lost too.
	patience := min(timeout/2, top.DefaultTimeout)
	if op == top.OpSettings { // every status asks this, and Top sends it twice
		patience /= 3
	}
	request := top.Request{Op: op, Quiet: true, TimeoutMs: patience.Milliseconds()}
	return s.cluster.At(named).Top(ctx, request)
}
