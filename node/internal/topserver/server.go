package topserver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options give a Server access to the other components of the server in which it runs.
type Options struct {
	ID      zxid.ServerID
	Engine  *engine.Engine
	State   *state.Shared
	Clients *clients.Service
	// Ask is peer.Transport.Request.
	Ask func(ctx context.Context, to zxid.ServerID, question []byte) ([]byte, error)
	// Command carries out an operator's command for a client.
	Command func(c *clients.Conn, line string) string
	// InForce returns the settings in force; nil if the server has no file of settings.
	InForce func() []inforce.Setting
	Log     zerolog.Logger
}

// Server answers requests on one server.
type Server struct {
	Options
	measuring      chan struct{} // a semaphore: only one measurement may run at a time
	waitingForLoop chan struct{} // a semaphore: only one goroutine may wait for the event loop
	tokens         tokens
}

// NewServer returns a Server.
func NewServer(o Options) *Server {
	return &Server{Options: o, measuring: make(chan struct{}, 1), waitingForLoop: make(chan struct{}, 1)}
}

// peerRequest is a Request between servers.
type peerRequest struct {
	top.Request
	Also     []string    `json:"also,omitempty"`    // subtrees that a report must count
	Recount  []uint64    `json:"recount,omitempty"` // a report counts only the rows with these results of hashRowKey
	Operator tree.Client `json:"operator,omitzero"`
	Digest   string      `json:"digest,omitempty"` // the digest of a new token, for OpToken
	Nonce    string      `json:"nonce,omitempty"`  // for OpSettings; see inforce.Seal
}

// HandleAdminRequest handles the text that a client has sent after Command, and returns the reply. ctx ends when the server stops.
func (s *Server) HandleAdminRequest(ctx context.Context, c *clients.Conn, line string) string {
	a, err := s.handleAdminRequest(ctx, c, line)
	if err != nil {
		a = top.ErrorAnswer(err)
	}
	text, _ := json.Marshal(a) // cannot fail, because all its numbers are finite
	return string(text) + "\n"
}

func (s *Server) handleAdminRequest(ctx context.Context, c *clients.Conn, line string) (*top.Answer, error) {
	var q peerRequest
	malformed := json.Unmarshal([]byte(line), &q.Request)
	login := cmp.Or(q.Login, &top.Login{})
	if err := c.LogInAsAdmin(login.Scheme, []byte(login.Credentials), q.Quiet); err != nil {
		return nil, notAdminError(q.Op, c, err)
	}
	if malformed != nil {
		return nil, errors.New("the request is not valid JSON")
	}
	if q.Token != "" {
		if err := s.tokens.authorize(&q.Request, s.Clients.SuperSubjects()); err != nil {
			return nil, err
		}
	}
	isCheck := q.Op == top.OpCheck || q.Op == top.OpTrace && q.Trace == nil
	if err := q.Check(); err != nil || isCheck {
		return &top.Answer{}, err
	}
	if q.Op == top.OpCommand {
		return &top.Answer{Reply: s.Command(c, q.Target)}, nil
	}
	q.Login = nil // secrets stay on this server
	q.Token = ""
	q.Operator = c.Client()
	others, err := s.otherMembers(ctx, q.Timeout())
	if err != nil {
		return nil, s.busyError(err)
	}
	var secret string
	switch q.Op {
	case top.OpToken:
		secret, q.Digest = newToken()
	case top.OpReport:
		return s.buildReport(ctx, &q, others)
	case top.OpOwner:
		return s.findSessionOwner(ctx, &q, others)
	case top.OpAddresses:
		return s.collectSessionAddresses(ctx, &q, others), nil
	case top.OpEnd:
		return s.endSessionsInCluster(ctx, &q, others)
	case top.OpTrace:
		return s.collectTraces(ctx, &q, others), nil
	case top.OpSettings:
		return s.compareSettings(ctx, &q, others), nil
	default:
	}
	own := s.runTimedLocalReply(func() *top.Answer { return s.executeLocally(ctx, &q) })
	a := sumReplyCounts(append(s.askAll(ctx, others, &q), own))
	a.Token = secret
	if q.Op == top.OpRelease && a.Count == 0 && a.AllServersSucceeded() {
		return nil, notFound("%q is not slowed; 'zabkeeper top' lists what is", q.Target)
	}
	return a, nil
}

// notAdminError returns the refusal for a client without admin rights.
func notAdminError(op top.Op, c *clients.Conn, cause error) error {
	switch op {
	case top.OpTrace:
		return top.NewRefusedError("only operators may trace the servers: "+cause.Error(), top.ErrNotOperator)
	case top.OpSettings:
		return top.NewRefusedError("only operators may see the settings: "+cause.Error(), top.ErrNotOperator)
	case top.OpCommand: // with the address, because NAT may have changed it
		return top.NewRefusedError(fmt.Sprintf("this client at %s has no admin rights: %v", c.Client().Address, cause), top.ErrNotOperator)
	default:
		return fmt.Errorf("%w: %w", top.ErrNotOperator, cause)
	}
}

func (s *Server) busyError(err error) error {
	return fmt.Errorf("server %d is too busy to answer (%s); ask another one, or raise the timeout", s.ID, errorText(err))
}

// HandlePeerRequest takes an encoded peerRequest from another server, and returns the encoded result, as peer.Options.Answer
// requires. It refuses a server that is not a member, because non-members can connect to server_port too.
func (s *Server) HandlePeerRequest(ctx context.Context, from zxid.ServerID, text []byte) []byte {
	var q peerRequest
	others, err := s.otherMembers(ctx, top.TimeoutMax)
	if err == nil && !slices.ContainsFunc(others, func(m member) bool { return m.id == from }) {
		err = fmt.Errorf("answers only members, and server %d is none; ask a member", from)
	}
	if err == nil {
		err = decodeCompressedJSON(text, &q)
	}
	if err == nil {
		err = q.Check()
	}
	if err != nil {
		return encodeCompressedJSON(top.ErrorAnswer(err))
	}
	if q.Op == top.OpTrace {
		return s.answerTrace(q.Trace)
	}
	if q.Op != top.OpReport {
		return encodeCompressedJSON(s.withRole(s.executeLocally(ctx, &q)))
	}
	q.Query = q.Query.WithDefaults()
	m := s.measureWithTimeout(ctx, &q, s.isSelf)
	if len(q.Recount) > 0 {
		return encodeCompressedJSON(m.recountAnswer(q.Recount))
	}
	for limit := q.Query.Limit * overfetch; ; limit /= 2 {
		if answer := encodeCompressedJSON(s.withRole(m.reportAnswer(s, limit))); len(answer) <= peer.LetterBytesMax || limit <= 1 {
			return answer
		}
	}
}

func (s *Server) isSelf(id zxid.ServerID) bool { return id == s.ID }

// quotasMax limits the paths in a server's answer to OpQuotas.
const quotasMax = 10

// executeLocally does this server's part of any request other than a report or a trace.
func (s *Server) executeLocally(ctx context.Context, q *peerRequest) *top.Answer {
	switch q.Op {
	case top.OpOwner:
		id, _ := top.ParseSession(q.Target) // on an error, id is 0, which matches no session
		return &top.Answer{Owner: s.describeSession(id)}
	case top.OpAddresses:
		return s.connectedAddresses(q)
	case top.OpQuotas:
		paths := s.Clients.RecentlyExceededQuotas()
		return &top.Answer{OwnQuotas: paths[:min(len(paths), quotasMax)]}
	case top.OpEnd:
		return s.endOwnSessions(ctx, q, s.isSelf, q.Timeout()*3/4)
	case top.OpSlow, top.OpRelease:
		return s.setOrRemoveThrottle(q)
	case top.OpToken:
		return s.registerWebToken(q)
	case top.OpSettings:
		return s.hashedSettings(q)
	default:
		return &top.Answer{Report: &top.Report{Slowed: s.throttledClients()}}
	}
}

// decodedBytesMax limits what another server can make this one decompress.
const decodedBytesMax = 4 << 20

func encodeCompressedJSON(v any) []byte {
	text, _ := json.Marshal(v) // cannot fail, because all its numbers are finite
	return s2.Encode(nil, text)
}

func decodeCompressedJSON(payload []byte, v any) error {
	if size, err := s2.DecodedLen(payload); err == nil && size <= decodedBytesMax {
		if text, err := s2.Decode(nil, payload); err == nil && json.Unmarshal(text, v) == nil {
			return nil
		}
	}
	return errMalformed
}

var errMalformed = errors.New("a message between the servers is malformed")

// member is another server of the cluster.
type member struct {
	id        zxid.ServerID
	roundTrip time.Duration
}

func (s *Server) otherMembers(ctx context.Context, timeout time.Duration) ([]member, error) {
	return runExclusiveWithTimeout(ctx, timeout, s.waitingForLoop, func() []member {
		found := make(chan []member, 1)
		s.Engine.RunInLoop(func(r *replica.Replica) {
			var list []member
			if cfg := r.Core().Configuration(); cfg != nil {
				for _, m := range cfg.Members {
					if m.ID != s.ID {
						list = append(list, member{m.ID, s.Engine.RoundTrip(m.ID)})
					}
				}
			}
			found <- list
		})
		select {
		case list := <-found:
			return list
		case <-ctx.Done():
			return nil
		}
	})
}

// runExclusiveWithTimeout runs f while it holds the semaphore, and stops waiting for the result after the timeout. If f hangs, it
// keeps the semaphore, so later calls time out without starting another goroutine.
func runExclusiveWithTimeout[T any](ctx context.Context, timeout time.Duration, semaphore chan struct{}, f func() T) (result T, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case semaphore <- struct{}{}:
	case <-ctx.Done():
		return result, ctx.Err()
	}
	done := make(chan T, 1)
	go func() {
		defer func() { <-semaphore }()
		done <- f()
	}()
	select {
	case result = <-done:
		return result, nil
	case <-ctx.Done():
		return result, ctx.Err()
	}
}

// withStateReadLocked calls f with the state locked for reading.
func (s *Server) withStateReadLocked(f func(*replica.State)) {
	s.State.RLock()
	defer s.State.RUnlock()
	f(s.State.Current())
}

// serverReply is the reply of one server. If the server did not reply, Problem says why.
type serverReply struct {
	top.ServerState
	top.Answer
}

func (s *Server) withRole(a *top.Answer) *top.Answer {
	a.Servers = []top.ServerState{{ID: uint32(s.ID), Role: s.Engine.Role().Mode}}
	return a
}

func newServerReply(id zxid.ServerID, began time.Time, a *top.Answer) serverReply {
	p := serverReply{top.ServerState{ID: uint32(id), TookMs: time.Since(began).Milliseconds(), Problem: a.Error, Quotas: a.OwnQuotas}, *a}
	if len(a.Servers) > 0 {
		p.Role = a.Servers[0].Role
	}
	return p
}

// runTimedLocalReply calls the given function, and returns the result as this server's reply, with the time that it took.
func (s *Server) runTimedLocalReply(do func() *top.Answer) serverReply {
	began := time.Now()
	return newServerReply(s.ID, began, s.withRole(do()))
}

// askAll sends a request to all given servers concurrently, and returns their replies.
func (s *Server) askAll(ctx context.Context, servers []member, q *peerRequest) []serverReply {
	parts, text := make([]serverReply, len(servers)), encodeCompressedJSON(q)
	var all sync.WaitGroup
	for i, m := range servers {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, q.Timeout()+3*m.roundTrip)
			defer cancel()
			began, a := time.Now(), &top.Answer{}
			payload, err := s.Ask(ctx, m.id, text)
			if err == nil {
				err = decodeCompressedJSON(payload, a)
			}
			if err != nil {
				a = &top.Answer{Error: errorText(err)}
			}
			parts[i] = newServerReply(m.id, began, a)
		})
	}
	all.Wait()
	return parts
}

func errorText(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer in time"
	case errors.Is(err, peer.ErrNotConnected):
		return "no answer: it is down or cut off"
	}
	return err.Error()
}

func statesOf(parts []serverReply) (states []top.ServerState) {
	for _, p := range parts {
		states = append(states, p.ServerState)
	}
	slices.SortFunc(states, func(a, b top.ServerState) int { return cmp.Compare(a.ID, b.ID) })
	return states
}

func sumReplyCounts(parts []serverReply) *top.Answer {
	a := &top.Answer{Servers: statesOf(parts)}
	for _, p := range parts {
		a.Count += p.Count
	}
	return a
}

// pollEvery is how often await checks its condition.
const pollEvery = 5 * time.Millisecond

// pollUntil polls a condition, and reports whether it became true before the timeout.
func pollUntil(ctx context.Context, timeout time.Duration, done func() bool) bool {
	for until := time.Now().Add(timeout); !done(); time.Sleep(pollEvery) {
		if ctx.Err() != nil || time.Now().After(until) {
			return false
		}
	}
	return true
}

// syncWithLeader waits until this server has applied everything that was committed before the call. It returns false if the
// server has no leader, or after the timeout.
func (s *Server) syncWithLeader(ctx context.Context, timeout time.Duration) bool {
	return s.Engine.Role().Leader != 0 && pollUntil(ctx, timeout, s.Clients.RequestReadIndex())
}

func notFound(format string, args ...any) error {
	return top.NewRefusedError(fmt.Sprintf(format, args...), top.ErrNotFound)
}

func sessionText(id uint64) string { return top.Target{Session: id}.String() }
