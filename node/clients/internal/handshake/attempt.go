package handshake

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Attempt is a connection's attempt to get its session.
type Attempt struct {
	wanted      tree.Session // its id is 0 if the client wants a new session
	askedMs     int32        // the timeout in the connect request
	mode        state.Mode   // the server's mode when the client was admitted
	hasReadOnly bool         // the connect request had the optional read-only byte

	// submitted is set once the transaction for the session is with the event loop. From then on the replicated session
	// table decides, and the connection only waits for the result.
	submitted bool

	// overtaken is set when the leader's refusal of an attach is applied, and cleared at the connection's next step.
	// The caller's lock guards it.
	overtaken bool

	// waitsUntil is the time until which the client is sure to wait for its session; 0 before it has asked. After that
	// it may have tried another server, and a late transaction from here would take the session away from its new
	// connection. Any goroutine may read it.
	waitsUntil atomic.Int64
}

// Begin notes a request that the Admitter has accepted in this mode. timeoutMs is within the server's limits.
func (a *Attempt) Begin(req *wire.ConnectRequest, timeoutMs int32, mode state.Mode, now time.Duration) {
	a.wanted = tree.Session{ID: uint64(req.SessionID), TimeoutMs: timeoutMs}
	if len(req.Password) == wire.PasswordBytes {
		copy(a.wanted.Password[:], req.Password)
	}
	a.askedMs = req.TimeoutMs
	a.mode = mode
	a.hasReadOnly = req.HasReadOnly
	timeout := time.Duration(timeoutMs) * time.Millisecond
	a.waitsUntil.Store(int64(now + min(leaderWaitMax, timeout/4)))
}

// KeepExistingTimeout raises the wanted timeout to the one that the session has, unless the client has asked for less. Another
// server with a higher limit may have granted it, and the client relies on it (rule timeouts-never-shrink-unasked).
// KeepExistingTimeout locks the state.
func (a *Attempt) KeepExistingTimeout(shared *state.Shared) {
	if a.wanted.ID == 0 {
		return
	}
	shared.RLock()
	defer shared.RUnlock()
	if s, exists := shared.Current().Tree.Session(a.wanted.ID); exists {
		a.wanted.TimeoutMs = max(a.wanted.TimeoutMs, min(s.TimeoutMs, a.askedMs))
	}
}

// Begun reports whether the client has asked for a session.
func (a *Attempt) Begun() bool { return a.waitsUntil.Load() != 0 }

// RequestedSession returns the session that the client has asked for. The id is 0 for a new one.
func (a *Attempt) RequestedSession() tree.Session { return a.wanted }

// Mode returns the mode in which the client was admitted.
func (a *Attempt) Mode() state.Mode { return a.mode }

// Submitted reports whether the event loop has the transaction for the session.
func (a *Attempt) Submitted() bool { return a.submitted }

// ClientMayHaveTimedOut reports whether the client has waited so long for its session that it may have tried another server.
func (a *Attempt) ClientMayHaveTimedOut(now time.Duration) bool {
	until := a.waitsUntil.Load()
	return until != 0 && int64(now) > until
}

// SessionTransaction returns the transaction that creates the session, or attaches it to the connection with this number.
func (a *Attempt) SessionTransaction(connection uint64, host worker.Host) tree.Transaction {
	a.submitted = true
	txn := tree.Transaction{Op: tree.OpAttachSession, Session: a.wanted.ID}
	if a.wanted.ID == 0 {
		txn.Op = tree.OpCreateSession
		host.Random(a.wanted.Password[:])
	}
	txn.Body = tree.AppendSessionBody(nil, a.wanted.TimeoutMs, a.wanted.Password, connection)
	return txn
}

// OnStaleAttach notes that the leader has refused the attach, because it has ordered another attach of the same session
// first. It reports whether to repeat the attach. Only the client knows which of the two connections it wants, so the
// attach is repeated only while the client is sure to be still waiting here. The event loop calls it.
func (a *Attempt) OnStaleAttach(now time.Duration) (repeat bool) {
	if a.ClientMayHaveTimedOut(now) {
		return false
	}
	a.overtaken = true
	return true
}

// ResetIfOvertaken reports whether the attach must be submitted again. If so, it resets the attempt to unsubmitted.
func (a *Attempt) ResetIfOvertaken() bool {
	if !a.overtaken {
		return false
	}
	a.overtaken = false
	a.submitted = false
	return true
}

// ConnectResponse returns the frame that answers the connect request with the session s. An empty s tells the client that its
// session has expired.
func (a *Attempt) ConnectResponse(s *tree.Session, readOnly bool) []byte {
	reply := wire.ConnectResponse{
		TimeoutMs:   s.TimeoutMs,
		SessionID:   int64(s.ID),
		Password:    s.Password,
		ReadOnly:    readOnly,
		HasReadOnly: a.hasReadOnly,
	}
	return wire.EndFrame(reply.Append(wire.BeginFrame(nil)), 0)
}
