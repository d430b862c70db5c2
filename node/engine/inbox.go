package engine

import (
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
)

// event is one input of the event loop: a function to call, messages from another server, or completed disk
// work.
type event struct {
	do       func()
	link     zab.LinkID
	messages []*zab.Message

	seq     uint64 // number of the completed persist operation, or 0
	install bool   // the operation has installed the snapshot that was received on this link
}

// inbox holds the input of the event loop in order of arrival. It needs no limit of its own, because clients
// are limited by their connections and peers by the protocol's windows.
type inbox struct {
	mu sync.Mutex
	stepInput

	// deferring is set while new transactions need not wake the event loop. It changes only while mu is held.
	deferring atomic.Bool
}

// stepInput is the input of one step.
type stepInput struct {
	events  []event
	submits []byte // clients' framed transactions

	// readRound is the number of the next round of read indexes, from 1, and readWanted is set if a client waits for
	// it. A sync may only join a round that has not begun, because the read index must cover every write that was
	// complete before the sync.
	readRound  uint64
	readWanted bool
}

// submitBufferBytesMax is the largest transaction buffer that is reused.
const submitBufferBytesMax = 4 << 20

// take moves all waiting input to t and reuses t's buffers for new input.
func (b *inbox) take(t *stepInput) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if cap(t.submits) > submitBufferBytesMax {
		t.submits = nil
	}
	next := stepInput{events: reuse.Emptied(t.events), submits: t.submits[:0], readRound: b.readRound}
	if b.readWanted {
		next.readRound++
	}
	*t = b.stepInput
	b.stepInput = next
}

func (b *inbox) add(in event) {
	b.mu.Lock()
	b.events = append(b.events, in)
	b.mu.Unlock()
}

// Post runs f in the next step of the event loop.
func (e *Engine) Post(f func()) {
	e.inbox.add(event{do: f})
	e.wake(false)
}

// Submit implements clients.Loop.
func (e *Engine) Submit(framed []byte) {
	inbox := &e.inbox
	inbox.mu.Lock()
	inbox.submits = append(inbox.submits, framed...)
	if len(inbox.submits) >= deferredBytesMax {
		inbox.deferring.Store(false)
	}
	inbox.mu.Unlock()
}

// ReadIndex implements clients.Loop. All syncs between two steps share one read index, because they would all get the
// same one.
func (e *Engine) ReadIndex() uint64 {
	inbox := &e.inbox
	inbox.mu.Lock()
	defer inbox.mu.Unlock()
	inbox.readWanted = true
	return inbox.readRound
}

// Wake implements clients.Loop.
func (e *Engine) Wake(now bool) {
	if now && e.inbox.deferring.Load() {
		return
	}
	e.wake(now)
}

// RunInLoop runs f in the event loop's next step. f may use the replica.
func (e *Engine) RunInLoop(f func(r *replica.Replica)) { e.Post(func() { f(e.replica) }) }
