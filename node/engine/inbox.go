package engine

import (
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab"
)

// event is one input of the event loop: a function to call, messages from another server, or completed disk
// work.
type event struct {
	do       func()
	link     zab.LinkID
	messages []*zab.Message

	seq     uint64 // number of the completed persist operation, or 0
	install bool   // the operation installed the snapshot received on link
}

// inbox holds the input of the event loop in order of arrival. It needs no limit of its own, because clients
// are limited by their connections and peers by the protocol's windows.
type inbox struct {
	mu sync.Mutex
	taken
}

// taken is the input of one step.
type taken struct {
	events  []event
	submits []byte // clients' framed transactions
	read    uint64 // the next round of read indexes, from 1
	reads   bool   // a client waits for that round
}

// submitsKeep is the largest transaction buffer that is reused.
const submitsKeep = 4 << 20

// take moves all waiting input to t and reuses t's buffers for new input.
func (b *inbox) take(t *taken) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if cap(t.submits) > submitsKeep {
		t.submits = nil
	}
	t.events, b.events = b.events, reuse.Emptied(t.events)
	t.submits, b.submits = b.submits, t.submits[:0]
	t.read, t.reads = b.read, b.reads
	if b.reads {
		b.reads = false
		b.read++
	}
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
	b := &e.inbox
	b.mu.Lock()
	b.submits = append(b.submits, framed...)
	b.mu.Unlock()
}

// ReadIndex implements clients.Loop. All syncs between two steps share one read index, because they would get
// the same answer.
func (e *Engine) ReadIndex() uint64 {
	b := &e.inbox
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reads = true
	return b.read
}

// Wake implements clients.Loop.
func (e *Engine) Wake(now bool) { e.wake(now) }
