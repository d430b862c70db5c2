package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// pulled is the Source that reads through the client port.
type pulled struct {
	reader  *pull.Reader
	head    atomic.Pointer[wal.Position] // the latest record that is known to be committed
	refusal atomic.Pointer[error]        // why the servers have refused the latest confirmation; nil if they have not
	tail    pull.Tail

	alive   context.Context
	end     context.CancelCauseFunc
	reading context.Context // ends shutdownGrace after the job
}

// Pull returns a Source that owns the Reader.
func Pull(ctx context.Context, reader *pull.Reader) (Source, error) {
	has, err := reader.Holdings(ctx)
	if err != nil {
		reader.Close()
		return nil, errUnconfirmed(err)
	}
	p := &pulled{reader: reader}
	p.head.Store(&has.Head)
	p.alive, p.end = context.WithCancelCause(context.WithoutCancel(ctx))
	p.reading = withGrace(p.alive, ctx)
	return p, nil
}

func errUnconfirmed(cause error) error {
	return fmt.Errorf("no quorum has confirmed that the backup is current: %w", cause)
}

// Load implements Source.
func (p *pulled) Load(ctx context.Context) (Loaded, error) {
	newest, err := p.reader.Newest(ctx)
	return Loaded{State: newest.State, At: newest.At, Confirmed: newest.Confirmed}, err
}

// Applied implements Server.
func (p *pulled) Applied() zxid.Zxid { return p.head.Load().Zxid }

// ReadLog implements Server. It does not report an outage, because the archive can continue after one, and the missing
// confirmations show it.
func (p *pulled) ReadLog(after wal.Position) ([]byte, error) {
	if raw := p.tail.Read(after); raw != nil {
		return raw, nil
	}
	raw, err := p.reader.ReadLog(p.reading, after)
	switch {
	case errors.Is(err, pull.ErrRemoved):
		return nil, wal.ErrTrimmed
	case errors.Is(err, pull.ErrOtherHistory):
		p.end(err)
	}
	return raw, nil
}

// AwaitCaughtUp implements Source.
func (p *pulled) AwaitCaughtUp(ctx context.Context) (Proof, error) {
	asked := time.Now()
	head, err := p.reader.Confirm(ctx, *p.head.Load())
	// The log no longer links the two heads. An archive cannot reach the new one either, so none gets its proof.
	if errors.Is(err, pull.ErrRemoved) {
		var has pull.Holdings
		has, err = p.reader.Holdings(ctx)
		head = has.Head
	}
	p.refusal.Store(nil)
	switch {
	case errors.Is(err, pull.ErrOtherHistory):
		p.end(err)
	case pull.IsRefusal(err):
		p.refusal.Store(&err)
	case err == nil && p.alive.Err() != nil:
		err = context.Cause(p.alive)
	}
	if err != nil {
		return Proof{}, errUnconfirmed(err)
	}
	p.advance(head)
	return Proof{Zxid: head.Zxid, At: asked}, nil
}

// advance moves the head, but never back.
func (p *pulled) advance(to wal.Position) {
	for {
		if head := p.head.Load(); head.Zxid >= to.Zxid || p.head.CompareAndSwap(head, &to) {
			return
		}
	}
}

// confirmEvery is the pause between two confirmations.
const confirmEvery = time.Second / 2

// ReportCaughtUpPeriodically implements Source. Meanwhile the tail receives the records.
func (p *pulled) ReportCaughtUpPeriodically(ctx context.Context, confirmed func(Proof)) {
	var receiving sync.WaitGroup
	defer receiving.Wait()
	receiving.Go(func() { p.tail.Run(ctx, p.reader, *p.head.Load(), p.advance) })
	for again := true; again; again = wait.For(confirmEvery, ctx.Done()) {
		if proof, err := p.AwaitCaughtUp(ctx); err == nil {
			confirmed(proof)
		}
	}
}

// WhyCannotCatchUp implements Source.
func (p *pulled) WhyCannotCatchUp(context.Context) error {
	if refusal := p.refusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// Reachable implements Source.
func (p *pulled) Reachable(ctx context.Context) []string { return p.reader.Reachable(ctx) }

// Done implements Source.
func (p *pulled) Done() <-chan struct{} { return p.alive.Done() }

// Close implements Source.
func (p *pulled) Close() error {
	failure := context.Cause(p.alive)
	p.end(nil)
	p.reader.Close()
	return failure
}
