package input

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
)

// unauthenticatedBytesMax is the budget for long frames of clients that have not logged in yet. The only long frame
// that such a client needs to send is a Kerberos ticket.
const unauthenticatedBytesMax = 256 << 10

// Budgets are the memory for frames that do not fit into an ordinary buffer. A client can claim memory by sending only
// the four bytes of a length. So clients that lack a session or a required login have a separate budget, and cannot
// starve the others (design note "Memory is counted or given back").
type Budgets struct {
	Admitted, Unauthenticated *budget.Budget
}

// NewBudgets returns the budgets. Admitted clients get this many bytes, and a third more as a reserve, with which
// shorter frames overtake the longest ones.
func NewBudgets(bytes int64) Budgets {
	return Budgets{
		Admitted:        budget.New(budget.Limits{MainBytes: bytes, ReserveBytes: bytes / 3}),
		Unauthenticated: budget.New(budget.Limits{MainBytes: unauthenticatedBytesMax}),
	}
}

// LongFrame is a connection's claim on a budget, from the first bytes of a long frame until it is handled.
type LongFrame struct {
	claim       *budget.Claim // nil if there is no such frame
	budget      *budget.Budget
	bytes       int
	silentSince time.Duration // when it began to wait for its client to send or to read; 0 if it is not waiting
}

// ClaimMemory claims the memory. The callback is called when the claim is granted, as in Budget.Claim.
func (f *LongFrame) ClaimMemory(b *budget.Budget, bytes int, wake func()) {
	*f = LongFrame{claim: b.Claim(bytes, wake), budget: b, bytes: bytes}
}

// HasClaim reports whether there is a claim.
func (f *LongFrame) HasClaim() bool { return f.claim != nil }

// MemoryGranted reports whether the rest of the frame may be received.
func (f *LongFrame) MemoryGranted() bool { return f.claim.Granted() }

// MarkWaitingForClient notes that the frame holds its memory while it waits for the client to send or to read.
func (f *LongFrame) MarkWaitingForClient(now time.Duration) { f.silentSince = max(now, 1) }

// ClearWaitingForClient notes that the frame no longer waits for the client.
func (f *LongFrame) ClearWaitingForClient() { f.silentSince = 0 }

// StalledBytes returns the frame's length if other clients wait for its memory, and its own client has been silent since the
// given time or earlier. Otherwise it returns 0.
func (f *LongFrame) StalledBytes(silentBefore time.Duration) int {
	if f.silentSince > 0 && f.silentSince <= silentBefore && f.budget.Contended() {
		return f.bytes
	}
	return 0
}

// Release releases the claim.
func (f *LongFrame) Release() {
	f.claim.Release()
	*f = LongFrame{}
}
