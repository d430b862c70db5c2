package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// retryPause keeps a writer that has no server from spinning.
	retryPause = 5 * time.Millisecond
	// restartTimeout is how long the check at the end waits for a server that is down.
	restartTimeout = 10 * time.Second
)

// gap measures the longest time without an acknowledged write.
type gap struct {
	mu                 sync.Mutex
	last               int64 // when the last write was acknowledged, as returned by now()
	longest, longestAt int64
}

// note ends the current gap at time t.
func (g *gap) note(t int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t-g.last > g.longest {
		g.longest, g.longestAt = t-g.last, g.last
	}
	g.last = max(g.last, t)
}

// runFailover writes for the whole duration while the user stops servers. Then it checks
// that every server has every acknowledged write.
func runFailover(ctx context.Context, data *dataset, res *Result) error {
	o := data.o
	conns, err := openAll(ctx, o)
	if err != nil {
		return err
	}
	writers := make([]*writer, len(conns))
	for i, c := range conns {
		writers[i] = &writer{data: data, index: i, server: i, c: c}
	}
	o.keepWriting(ctx, res, func(i int, n uint32) error { return writers[i].write(ctx, n) })
	for i, w := range writers {
		conns[i] = w.c
		res.Failover.Unanswered += w.unanswered
		res.Failover.Reconnections += w.reconnections
		res.Failover.ExpiredSession += w.expired
	}
	closeAll(conns)
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return checkWrites(ctx, o, writers, res)
}

// keepWriting calls the function 'write' for each writer i, with n = 1, 2 and so on until the end of the run, whatever
// happens to the servers. If a write gets no reply, its outcome is unknown, and its number is not used again.
func (o *Options) keepWriting(ctx context.Context, res *Result, write func(i int, n uint32) error) {
	begin := now()
	end := begin + int64(o.Duration)
	gaps, rec := &gap{last: begin}, newRecorder()
	var all sync.WaitGroup
	for i := range o.Connections {
		all.Go(func() {
			for n := uint32(1); now() < end && ctx.Err() == nil; n++ {
				sent := now()
				err := write(i, n)
				if err == nil {
					t := now()
					gaps.note(t)
					rec.recordLatency(i, false, t-sent)
					continue
				}
				if refused, ok := errors.AsType[wire.ErrorCode](err); ok {
					rec.failed(i, refused.Name())
				}
				wait.For(retryPause, ctx.Done())
			}
		})
	}
	used := o.observe(ctx, rec, window{from: begin, to: end})
	all.Wait()
	gaps.note(end) // the time since the last write is a gap too
	rec.addTo(res)
	used.addTo(res, o.Duration)
	res.Failover = &FailoverResult{LongestGapMs: round(float64(gaps.longest)/1e6, 1),
		GapAtSeconds: round(float64(gaps.longestAt-begin)/1e9, 2), Acknowledged: res.Operations}
}

// checkWrites looks up every acknowledged write on every server that can be reached.
func checkWrites(ctx context.Context, o *Options, writers []*writer, res *Result) error {
	f := res.Failover
	var problems []error
	for i, address := range o.Servers {
		o.report("checking the writes on "+address, float64(i)/float64(len(o.Servers)), f.Acknowledged, 0)
		lost, err := countMissingWithRetry(ctx, o, address, writers)
		if err != nil {
			f.Unchecked = append(f.Unchecked, address)
			problems = append(problems, err)
			continue
		}
		f.Checked = append(f.Checked, address)
		f.Lost += lost
	}
	if len(f.Checked) == 0 {
		return fmt.Errorf("%w to check the writes: %w", ErrNoServer, errors.Join(problems...))
	}
	if f.Lost > 0 {
		res.fail("acknowledged write lost", f.Lost)
	}
	return nil
}

// countMissingWithRetry returns how many acknowledged writes a server does not have. It retries for a
// while if the server is still starting.
func countMissingWithRetry(ctx context.Context, o *Options, address string, writers []*writer) (lost int64, err error) {
	for limit := time.Now().Add(restartTimeout); ; {
		if lost, err = countMissing(ctx, o, address, writers); err == nil || ctx.Err() != nil || time.Now().After(limit) {
			return lost, err
		}
		wait.For(50*time.Millisecond, ctx.Done())
	}
}

func countMissing(ctx context.Context, o *Options, address string, writers []*writer) (lost int64, err error) {
	c, err := dial(ctx, address, o, nil)
	if err != nil {
		return 0, err
	}
	defer c.close()
	c.replyTimeout = restartTimeout
	// The server may lag behind; a sync makes it catch up.
	if _, err = c.call(wire.OpSync, &wire.PathRequest{Path: []byte(writers[0].data.root)}); err != nil {
		return 0, fmt.Errorf("%s: sync: %w", address, err)
	}
	for _, w := range writers {
		err := c.pipeline(len(w.acked), wire.OpExists, func(k int) rawclient.Record {
			return &wire.PathWatchRequest{Path: w.path(w.acked[k])}
		}, func(_ int, code wire.ErrorCode, _ []byte) error {
			if code == wire.ErrNoNode {
				lost++
				return nil
			}
			return code.Err()
		})
		if err != nil {
			return 0, fmt.Errorf("%s: check a write: %w", address, err)
		}
	}
	return lost, nil
}
