// Package handshake decides whether this server serves a client that asks for a session (Admitter), and tracks the
// client's request until it has the session (Attempt).
//
// Contract. A client that is turned away gets no reply, so that it tries its next server. Admitter has its own locks,
// and Decide locks the state, so its caller holds none. Only the goroutine that steps a connection changes its Attempt,
// unless a method says otherwise.
package handshake

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options are the settings of an Admitter.
type Options struct {
	Throttle         ConnectionThrottle
	LocalSessions    bool  // new sessions are local ones
	SessionsBytesMax int64 // 0 for no limit
	SessionsBytes    func() int64
}

// Admitter decides which connect requests a server accepts.
type Admitter struct {
	opt   Options
	state *state.Shared
	host  worker.Host
	log   *clientlog.Log

	bucket          tokenBucket
	sessionRequests sessionRequests

	// leaderUntil is the time until which a server without a leader lets new clients wait for one, instead of turning
	// them away.
	leaderUntil atomic.Int64

	mu          sync.Mutex
	missingZxid missingZxid // the oldest zxid that a client has seen, and this server has not applied
}

// NewAdmitter returns the Admitter of a server that has just started.
func NewAdmitter(o Options, shared *state.Shared, host worker.Host, log *clientlog.Log) *Admitter {
	a := &Admitter{opt: o, state: shared, host: host, log: log}
	a.bucket.init(o.Throttle, host.Now())
	a.StartLeaderGracePeriod()
	return a
}

// leaderWaitMax is how long new clients may wait after this server has started or lost its leader. An election usually
// takes a fraction of it.
const leaderWaitMax = time.Second

// StartLeaderGracePeriod lets new clients wait for a leader during the next leaderWaitMax. That is faster than turning them away,
// because many clients pause for up to a second before they connect again.
func (a *Admitter) StartLeaderGracePeriod() { a.leaderUntil.Store(int64(a.host.Now() + leaderWaitMax)) }

// InLeaderGracePeriod reports whether new clients may still wait for a leader.
func (a *Admitter) InLeaderGracePeriod() bool { return int64(a.host.Now()) < a.leaderUntil.Load() }

// NewSessionsAreLocal reports whether a client that asks for a new session in this mode gets a local one.
func (a *Admitter) NewSessionsAreLocal(mode state.Mode) bool {
	return mode == state.ReadOnly || a.opt.LocalSessions
}

// Verdict says what happens to a connect request.
type Verdict uint8

// The verdicts.
const (
	Accept      Verdict = iota
	TurnAway            // close the connection without a reply
	AwaitLeader         // decide again after the election
	Forward             // this cluster is a hidden copy, so proxy the client to the original cluster
)

// Decide judges a connect request while the server is in this mode. It counts and logs refusals.
func (a *Admitter) Decide(req *wire.ConnectRequest, who *identity.Client, mode state.Mode) Verdict {
	if who.Require(auth.Connect) != nil {
		return TurnAway
	}
	if mode == state.Closed && a.InLeaderGracePeriod() {
		return AwaitLeader
	}
	if !a.modeAdmits(req, who, mode) {
		if mode == state.Hidden {
			return Forward
		}
		return TurnAway
	}
	if a.isClientAhead(zxid.Zxid(req.LastZxidSeen), who) {
		return TurnAway
	}
	if !a.sessionFitsMemoryLimit(req, who) {
		return TurnAway
	}
	if a.state.ServingState().Stopping() {
		return TurnAway
	}
	// The throttle comes last, so that only a client that gets its session uses up tokens.
	gotTokens := a.takeTokens(who, req.SessionID != 0, a.NewSessionsAreLocal(mode))
	if !gotTokens {
		return TurnAway
	}
	return Accept
}

// modeAdmits reports whether a server in this mode serves the client that sent req.
func (a *Admitter) modeAdmits(req *wire.ConnectRequest, who *identity.Client, mode state.Mode) bool {
	switch mode {
	case state.ReadWrite:
		return true
	case state.ReadOnly:
		return req.ReadOnly
	case state.Hidden, state.Mirrored:
		return a.mayConnectToMirror(req, who, mode)
	default:
		return false
	}
}

// mayConnectToMirror reports whether a client may connect while the tree is a copy of another cluster's.
func (a *Admitter) mayConnectToMirror(req *wire.ConnectRequest, who *identity.Client, mode state.Mode) bool {
	if !a.isSessionOfThisCluster(uint64(req.SessionID)) {
		return false // sessions of that cluster must stay there
	}
	if mode == state.Mirrored {
		return true
	}
	// A hidden copy is only for operators. zabkeeper's own commands claim to be operators in their connect request.
	// They are let in here, but may still have to log in; see identity.Client.AuthorizeRequest.
	if req.Operator {
		return true
	}
	// Other tools must ask for a read-only session, which distinguishes them from ordinary clients on an operator's
	// machine.
	return req.ReadOnly && who.May(auth.Manage)
}

// isSessionOfThisCluster reports whether a session began in this cluster, and not in the one that it copies. The first byte of
// zabkeeper's session ids is 0, except for local sessions. In ZooKeeper's ids, that byte is the number of a server.
// That number can be 0 too, so it also looks the session up in the tree.
func (a *Admitter) isSessionOfThisCluster(session uint64) bool {
	if !tree.IsLocalSession(session) && session>>56 != 0 {
		return false
	}
	a.state.RLock()
	defer a.state.RUnlock()
	return !a.state.Current().Tree.FromOriginal(session)
}
