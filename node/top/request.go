package top

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/tracing"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Op is what a Request asks for.
type Op string

// The operations.
const (
	OpCheck   Op = "check"   // only checks that the server accepts this client as an operator
	OpReport  Op = "report"  // returns a Report for the Query
	OpOwner   Op = "owner"   // returns the Owner of the Target: a session, or the path of an ephemeral znode
	OpQuotas  Op = "quotas"  // returns the hard quotas that have lately refused writes
	OpEnd     Op = "end"     // ends the sessions of the Target
	OpSlow    Op = "slow"    // throttles the Target to Rate, for ForMs
	OpRelease Op = "release" // stops throttling the Target
	OpToken   Op = "token"   // creates a token with which a browser sees reports and owners for TokenTime
	OpTrace   Op = "trace"   // returns the messages between the servers; if Request.Trace is nil, it acts like OpCheck

	OpAddresses Op = "addresses" // returns the addresses of the clients of Sessions
	OpSettings  Op = "settings"  // compares the settings of all members
	OpCommand   Op = "command"   // carries out the Target, which is an operator's command such as "elect", at this server alone

	OpSlowed Op = "slowed" // lists the throttled clients; only servers send it
)

// Request is an operator's command.
type Request struct {
	Op     Op      `json:"op"`
	Login  *Login  `json:"login,omitempty"`
	Quiet  bool    `json:"quiet,omitempty"` // the server does not log a refusal if the client is not an operator
	Target string  `json:"target,omitempty"`
	Query  Query   `json:"query,omitzero"`
	Rate   float64 `json:"rate,omitempty"`
	ForMs  int64   `json:"for_ms,omitempty"`
	// Sessions is for OpAddresses, and has at most SessionsMax entries.
	Sessions []uint64 `json:"sessions,omitempty"`
	// TimeoutMs is how long each server may take, not counting the round trip; 0 means DefaultTimeout.
	TimeoutMs int64 `json:"timeout_ms,omitempty"`
	// Token is set when the web page asks on behalf of a browser. The web page itself has an operator's rights, so the
	// server also checks that the browser's token is valid.
	Token string `json:"token,omitempty"`
	// Trace is for OpTrace. Only 'zabkeeper trace' can set it.
	Trace *tracing.Request `json:"trace,omitempty"`
}

// Login is what a client would send in an auth request.
type Login struct {
	Scheme      string `json:"scheme"`
	Credentials string `json:"credentials"`
}

// Query says what a Report shows. Zero values are the defaults.
type Query struct {
	Path  string `json:"path,omitempty"`  // only traffic and subtrees below it count
	Depth int    `json:"depth,omitempty"` // how many levels of subtrees below Path to show
	Limit int    `json:"limit,omitempty"` // rows of each table
	Sort  string `json:"sort,omitempty"`  // one of Columns; "" means the top rows of all columns
	// OnlyUsers leaves out the sessions that do not use the subtree, and counts only what the others have there.
	OnlyUsers bool `json:"only_users,omitempty"`
}

// Defaults and limits.
const (
	DefaultDepth   = 2
	DefaultLimit   = 10
	DefaultTimeout = 2 * time.Second

	depthMax     = 5
	limitMax     = 100
	TimeoutMax   = time.Minute
	rateMin      = 0.01
	slowTimeMax  = 7 * 24 * time.Hour
	PathBytesMax = 200 // the longest path of a subtree in a report
	SessionsMax  = 100 // so many fit into the line of a request, beside a login

	// EndTimeouts is the factor by which OpEnd may exceed a request's timeout: the server that was asked may spend that
	// many timeouts on ending sessions.
	EndTimeouts = 10
	// TokenTime is how long a token for the web page is valid.
	TokenTime = time.Hour
)

// WithDefaults returns the query with the default in place of each zero value.
func (q Query) WithDefaults() Query {
	return Query{cmp.Or(q.Path, "/"), cmp.Or(q.Depth, DefaultDepth), cmp.Or(q.Limit, DefaultLimit), q.Sort, q.OnlyUsers}
}

// Timeout returns how long each server may take.
func (r *Request) Timeout() time.Duration {
	return cmp.Or(time.Duration(r.TimeoutMs)*time.Millisecond, DefaultTimeout)
}

// Check returns what is wrong with a request.
func (r *Request) Check() error {
	if r.TimeoutMs < 0 || r.TimeoutMs > TimeoutMax.Milliseconds() {
		return fmt.Errorf("the timeout must be between 1ms and %v", TimeoutMax)
	}
	switch r.Op {
	case OpCheck, OpQuotas, OpToken, OpTrace, OpSettings, OpCommand, OpSlowed:
		return nil
	case OpAddresses:
		if len(r.Sessions) > SessionsMax {
			return fmt.Errorf("the request names %d sessions; the limit is %d", len(r.Sessions), SessionsMax)
		}
		return nil
	case OpReport:
		return r.Query.WithDefaults().check()
	case OpOwner:
		if _, err := ParseSession(r.Target); err != nil && wire.CheckPath([]byte(r.Target)) != wire.OK {
			return fmt.Errorf("%.100q is neither the path of a znode nor a session, such as 0x100000004", r.Target)
		}
		return nil
	case OpEnd, OpSlow, OpRelease:
		return r.checkTarget()
	}
	return fmt.Errorf("this server does not know the operation %.20q", r.Op)
}

func (r *Request) checkTarget() error {
	t, err := ParseTarget(r.Target)
	switch {
	case err != nil || r.Op == OpEnd:
		return err
	case t.Session != 0:
		return fmt.Errorf("a client can open another session, so name its address or identity; 'zabkeeper top owner %s' shows them", t)
	case r.Op == OpSlow && (r.Rate < rateMin || !(r.Rate < 1e9)):
		return fmt.Errorf("the rate must be a number of requests a second, at least %v", rateMin)
	case r.Op == OpSlow && (r.ForMs <= 0 || r.ForMs > slowTimeMax.Milliseconds()):
		return fmt.Errorf("clients can be slowed for 1ms to %.0fh", slowTimeMax.Hours())
	}
	return nil
}

func (q Query) check() error {
	switch {
	case wire.CheckPath([]byte(q.Path)) != wire.OK || len(q.Path) > PathBytesMax:
		return fmt.Errorf("%.100q is not the path of a znode, or is longer than %d bytes", q.Path, PathBytesMax)
	case q.Depth < 1 || q.Depth > depthMax:
		return fmt.Errorf("the depth must be between 1 and %d; name a path to see deeper subtrees", depthMax)
	case q.Limit < 1 || q.Limit > limitMax:
		return fmt.Errorf("the limit must be between 1 and %d", limitMax)
	case q.Sort != "" && !slices.Contains(Columns[:], q.Sort):
		return fmt.Errorf("cannot sort by %.20q; use one of %s", q.Sort, strings.Join(Columns[:], ", "))
	}
	return nil
}

// Answer is the result of a Request.
type Answer struct {
	Servers []ServerState `json:"servers,omitempty"` // the servers that were asked
	Report  *Report       `json:"report,omitempty"`
	Owner   *Owner        `json:"owner,omitempty"`
	Count   int           `json:"count,omitempty"` // sessions ended, connections throttled, or servers that stopped throttling
	Token   string        `json:"token,omitempty"` // the result of OpToken

	// Only servers send these to each other. Partial says that Report lacks some of the sender's rows. Recounted has its
	// figures for the rows that were then requested, in the order of Columns.
	Partial   bool                    `json:"partial,omitempty"`
	Recounted [][len(Columns)]float64 `json:"recounted,omitempty"`

	OwnQuotas []string `json:"own_quotas,omitempty"` // one server's part of OpQuotas; an operator gets it in Servers

	Trace []tracing.Batch `json:"trace,omitempty"` // the result of OpTrace, with a batch for each member

	Addresses map[uint64]string `json:"addresses,omitempty"` // the result of OpAddresses, by session

	Reply    string            `json:"reply,omitempty"`    // the result of OpCommand
	Settings []inforce.Row     `json:"settings,omitempty"` // the result of OpSettings
	Sealed   []inforce.Setting `json:"sealed,omitempty"`   // one member's part of OpSettings; only servers get it

	Error string `json:"error,omitempty"`
	Kind  string `json:"kind,omitempty"` // the text of ErrNotOperator or ErrNotFound
}

// AllServersSucceeded reports whether every server has done its part.
func (a *Answer) AllServersSucceeded() bool {
	return !slices.ContainsFunc(a.Servers, func(s ServerState) bool { return s.Problem != "" })
}

// ServerState says whether a server has done its part.
type ServerState struct {
	ID      uint32   `json:"number"`
	Role    string   `json:"role,omitempty"`
	TookMs  int64    `json:"took_ms"`
	Problem string   `json:"problem,omitempty"` // why the server has not done its part; empty if it has
	Usage   *Usage   `json:"usage,omitempty"`   // the total of its clients; only in a Report
	Quotas  []string `json:"quotas,omitempty"`  // for OpQuotas: the paths of the latest ones that have refused its clients
}

// Owner is the client of a session.
type Owner struct {
	Session    string   `json:"session"`
	Address    string   `json:"address,omitempty"` // includes the port while the client is connected
	Identities []string `json:"identities,omitempty"`
	Server     uint32   `json:"server"` // the server to which the client last connected
	Connected  bool     `json:"connected"`
	TimeoutMs  int32    `json:"timeout_ms"`
	Ephemerals int      `json:"ephemerals"`
	Problem    string   `json:"problem,omitempty"` // why it is unknown whether the client is connected
}

// The errors of Send that callers tell apart.
var (
	ErrNotOperator = errors.New("only operators may see and manage other clients")
	ErrNotFound    = errors.New("not found")
	ErrUnsupported = errors.New("the server is not a zabkeeper server")
)

// RefusedError is a server's reason for not carrying out a request.
type RefusedError struct {
	text string
	kind error // may be nil
}

func (e *RefusedError) Error() string { return e.text }
func (e *RefusedError) Unwrap() error { return e.kind }

// NewRefusedError returns an error of a kind, with its own text.
func NewRefusedError(text string, kind error) error { return &RefusedError{text, kind} }

// ErrorAnswer returns the answer that carries an error to the caller.
func ErrorAnswer(err error) *Answer {
	a := &Answer{Error: err.Error()}
	for _, kind := range []error{ErrNotOperator, ErrNotFound} {
		if errors.Is(err, kind) {
			a.Kind = kind.Error()
		}
	}
	return a
}

// Err returns the error that ErrorAnswer has put into the answer, or nil.
func (a *Answer) Err() error {
	if a.Error == "" {
		return nil
	}
	return &RefusedError{a.Error, map[string]error{ErrNotOperator.Error(): ErrNotOperator, ErrNotFound.Error(): ErrNotFound}[a.Kind]}
}

// Command is the operator command for this package. A client sends the four-letter word "oper", then Command, then a
// Request as JSON.
const Command = "top"

// Send sends a request over a new connection to a client port, and closes it.
func Send(ctx context.Context, nc net.Conn, r Request) (*Answer, error) {
	line, err := json.Marshal(r)
	if err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return nc, nil }
	text, err := client.Ask(ctx, dial, nc.RemoteAddr().String(), "oper "+Command+" "+string(line)+"\n")
	var a Answer
	switch {
	// Return only the inner error, because the text of the outer one contains the request, including the login.
	case err != nil:
		return nil, cmp.Or(errors.Unwrap(err), err)
	case strings.HasPrefix(text, "refused: the command is too long"):
		return nil, errors.New("the request is too long; name the session instead of the path")
	case strings.HasPrefix(text, "refused: ") && !strings.HasPrefix(text, "refused: unknown command"): // for example, from a load balancer
		return nil, &RefusedError{strings.TrimSpace(text), ErrUnsupported}
	case text == "":
		return nil, &RefusedError{"it closes the connection without an answer, as ZooKeeper does, " +
			"or a server at its limit of connections; read its log", ErrUnsupported}
	case json.Unmarshal([]byte(text), &a) != nil:
		return nil, ErrUnsupported
	case a.Error != "":
		return nil, a.Err()
	}
	return &a, nil
}
