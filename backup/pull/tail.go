package pull

import (
	"context"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// tailBytesMax limits the records that a Tail keeps. It drops the oldest, which the servers have too.
const tailBytesMax = 32 << 20

// Tail receives each record as soon as it is committed, so that the loss of all servers does not take the latest ones along.
// Its methods are safe for concurrent use. The zero value is empty.
type Tail struct {
	mu      sync.Mutex
	batches []batch // the oldest first
	bytes   int
	asked   wal.Position // the latest that Read was given

	awaited wal.Position  // Run has asked for the records after it
	replied chan struct{} // closed when that request ends; nil if none is under way
}

// batch has the encoded records between two positions.
type batch struct {
	after, last wal.Position
	raw         []byte
}

// Run receives the records after a position until the context ends, and calls 'reached' with the last one of each reply.
func (t *Tail) Run(ctx context.Context, from *Reader, after wal.Position, reached func(wal.Position)) {
	r := from.sibling(ctx) // a request that waits would delay the others of its connection
	defer r.Close()
	for ctx.Err() == nil {
		after = t.beginRequest(after)
		b, err := r.await(ctx, after)
		t.endRequest(b)
		switch {
		case err != nil:
			wait.For(roundPause, ctx.Done()) // the other calls of the Reader report the cause
		case b.raw != nil:
			after = b.last
			reached(after)
		}
	}
}

// beginRequest returns the position from which to continue. It is a later one if Read's caller has got further without the Tail.
func (t *Tail) beginRequest(after wal.Position) wal.Position {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.asked.Zxid > after.Zxid {
		after = t.asked
	}
	t.awaited, t.replied = after, make(chan struct{})
	return after
}

// await returns the records after a position, or none if none is committed for a while.
func (r *Reader) await(ctx context.Context, after wal.Position) (b batch, err error) {
	q := logAfter(wire.CopyTail, after)
	err = r.do(ctx, 0, func(c *connection) error {
		res, err := r.ask(ctx, c, q, func(res *wire.CopyResponse) bool { return len(res.Data) > 0 || zxid.Zxid(res.Zxid) <= after.Zxid })
		if err != nil || len(res.Data) == 0 {
			return err
		}
		raw, records, err := decode(res.Data, after)
		if err == nil {
			b = batch{after: after, last: endOf(records[len(records)-1]), raw: raw}
		}
		return err
	})
	return b, err
}

// endRequest keeps the records of a reply, which may have none.
func (t *Tail) endRequest(b batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.replied)
	if t.replied = nil; b.raw == nil {
		return
	}
	t.batches = append(t.batches, b)
	for t.bytes += len(b.raw); t.bytes > tailBytesMax; {
		t.dropOldest()
	}
}

func (t *Tail) dropOldest() {
	t.bytes -= len(t.batches[0].raw)
	t.batches[0] = batch{}
	t.batches = t.batches[1:]
}

// Read returns the encoded records that follow a position, or none if the Tail does not have the first of them. It drops the
// earlier ones. If the records are on their way, it waits briefly, so that the link need not carry them twice.
func (t *Tail) Read(after wal.Position) []byte {
	raw, coming := t.read(after)
	if raw == nil && coming != nil {
		wait.For(2*pieceTime, coming)
		raw, _ = t.read(after)
	}
	return raw
}

// read is Read without the wait. The channel is not nil if a request for these records is under way.
func (t *Tail) read(after wal.Position) (raw []byte, coming <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.asked = after
	if t.awaited.Zxid <= after.Zxid {
		coming = t.replied
	}
	for len(t.batches) > 0 && t.batches[0].last.Zxid <= after.Zxid {
		t.dropOldest()
	}
	for _, b := range t.batches {
		rest := b.following(after)
		if rest == nil || len(raw) >= pieceBytes {
			break
		}
		raw, after = append(raw, rest...), b.last
	}
	return raw, coming
}

// following returns the records after a position, or nil if the batch does not continue that.
func (b batch) following(after wal.Position) []byte {
	if after == b.after {
		return b.raw
	}
	records, _ := record.DecodeAll(b.raw, nil) // await has checked them
	rest := b.raw
	for _, r := range records {
		if rest = rest[len(r.Raw):]; endOf(r) == after {
			return rest
		}
	}
	return nil
}
