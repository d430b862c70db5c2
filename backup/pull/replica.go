package pull

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Current is a state with every write that was acknowledged before Confirmed.
type Current struct {
	*replica.State
	At        time.Time // of its last transaction
	Confirmed time.Time
}

// ErrTooSlow says that the servers have removed data while it was being copied without a pause.
var ErrTooSlow = errors.New("this command cannot keep up with the cluster's writes")

// AdviceForSpeed goes with ErrTooSlow.
const AdviceForSpeed = "Run it closer to the servers or on a faster machine, or raise their snapshots_kept"

const (
	// loadTries limits how often Newest begins again with another snapshot.
	loadTries = 5
	// repairPause, doubled for each try, gives a server that has found its log damaged the time to write a snapshot.
	repairPause = time.Second
)

// Newest returns the current state of the cluster.
func (r *Reader) Newest(ctx context.Context) (c Current, err error) {
	for try := range loadTries {
		if errors.Is(err, errUnreadable) {
			wait.For(repairPause<<(try-1), ctx.Done())
		}
		if c, err = r.load(ctx); !errors.Is(err, ErrRemoved) {
			return c, err
		}
	}
	if !errors.Is(err, errUnreadable) && !errors.Is(err, errNoSnapshot) && !errors.Is(err, errDamagedSnapshot) {
		err = fmt.Errorf("%w: %w. %s", ErrTooSlow, err, AdviceForSpeed)
	}
	return c, err
}

func (r *Reader) load(ctx context.Context) (Current, error) {
	has, err := r.Holdings(ctx)
	if err != nil {
		return Current{}, err
	}
	c := Current{At: has.Snapshots[0].At, Confirmed: has.Asked}
	if c.At.IsZero() {
		c.At = has.Asked
	}
	if c.State, err = r.State(ctx, has.Snapshots[0]); err != nil {
		return Current{}, err
	}
	err = r.Records(ctx, positionOf(c.State), has.Head.Zxid, func(records []record.Record) error {
		lastMs, err := apply(c.State, records)
		if lastMs != 0 {
			c.At = time.UnixMilli(lastMs)
		}
		return err
	})
	if err == nil && positionOf(c.State) != has.Head {
		err = ErrOtherHistory
	}
	if err != nil {
		return Current{}, err
	}
	return c, nil
}

func positionOf(s *replica.State) wal.Position { return wal.Position{Zxid: s.Zxid, Chain: s.Chain} }

// apply applies records to a state, and returns the time of the last transaction; 0 if there is none.
func apply(s *replica.State, records []record.Record) (lastMs int64, err error) {
	for i, next := range records {
		if i%tree.PrefetchMax == 0 {
			s.Prefetch(records[i:])
		}
		if err := disk.CheckRecordFormatSupported(next); err != nil {
			return 0, err
		}
		if txn, _ := s.Apply(next, nil); txn != nil && next.Kind == record.Transaction {
			lastMs = txn.TimeMs
		}
	}
	return lastMs, s.Err()
}

// Replica is a state that follows a cluster.
type Replica struct {
	reader *Reader
	stop   context.CancelFunc
	done   chan struct{}
	err    error // why it has stopped by itself

	mu    sync.Mutex
	state *replica.State
}

// Replicate returns a Replica that has the current state, and owns the Reader.
func Replicate(ctx context.Context, reader *Reader) (*Replica, error) {
	current, err := reader.Newest(ctx)
	if err != nil {
		reader.Close()
		return nil, err
	}
	current.Watches = tree.NewWatchRegistry() // without a registry, results lack the names of new znodes
	p := &Replica{reader: reader, state: current.State, done: make(chan struct{})}
	ctx, p.stop = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(p.done)
		if err := p.follow(ctx); ctx.Err() == nil {
			p.err = err
		}
	}()
	return p, nil
}

// pollEvery is how often a Replica asks an idle cluster for new records.
const pollEvery = 10 * time.Millisecond

// follow outlasts an outage of any length. It returns when the records cannot be had any more.
func (p *Replica) follow(ctx context.Context) error {
	for {
		records, err := p.reader.poll(ctx, positionOf(p.state))
		if errors.Is(err, ErrRemoved) || errors.Is(err, ErrOtherHistory) {
			return err
		}
		pause := pollEvery
		switch {
		case len(records) > 0:
			p.WithStateLocked(func(s *replica.State) { _, err = apply(s, records) })
			if err != nil {
				return err
			}
			continue
		case err != nil:
			pause = roundPause
		}
		if !wait.For(pause, ctx.Done()) {
			return nil
		}
	}
}

// poll returns the records that a server has after a position, which may be none.
func (r *Reader) poll(ctx context.Context, after wal.Position) (records []record.Record, err error) {
	err = r.do(ctx, patience, func(c *connection) error {
		isCurrent := func(res *wire.CopyResponse) bool { return len(res.Data) > 0 || zxid.Zxid(res.Zxid) == after.Zxid }
		res, err := r.ask(ctx, c, logAfter(wire.CopyLog, after), isCurrent)
		if err == nil && len(res.Data) > 0 {
			_, records, err = decode(res.Data, after)
		}
		return err
	})
	if err == nil {
		r.members.refresh(ctx)
	}
	return records, err
}

// WithStateLocked calls f while no record is applied.
func (p *Replica) WithStateLocked(f func(*replica.State)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(p.state)
}

// Done is closed once the Replica has stopped following.
func (p *Replica) Done() <-chan struct{} { return p.done }

// Close stops following. It returns an error if the Replica had stopped by itself.
func (p *Replica) Close() error {
	p.stop()
	<-p.done
	p.reader.Close()
	return p.err
}
