package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	// snapshotRate is the load in writes per second. On two cores, it leaves ZooKeeper enough CPU for its snapshots.
	snapshotRate = 2000
	// snapCount makes a snapshot due after 10 to 20 s of that load.
	snapCount = "snapCount=40000\n"
	// snapshotPoll is how often the servers are checked for a snapshot.
	snapshotPoll = 50 * time.Millisecond
	// snapshotTimeout limits a round.
	snapshotTimeout = 90 * time.Second
)

// timedWrite is one of the writes that are sent at a fixed rate, without waiting for earlier replies. Its time counts
// from when it was due, so a stall shows in all writes that it delays.
type timedWrite struct {
	due  time.Time
	took time.Duration
}

// takeSnapshot writes at a fixed rate to servers that have a million znodes. A round lasts until one of the servers has
// written a snapshot.
func takeSnapshot(ctx context.Context, l *lab, peer string, add func(values)) error {
	return l.withEnsemble(ctx, peer, options{extraSettings: snapCount}, func(e *ensemble) error {
		if err := l.warm(ctx, e); err != nil {
			return err
		}
		if err := withClients(ctx, e, func(c *clients) error { return createMany(ctx, c.sessions[0], million) }); err != nil {
			return err
		}
		return l.snapshots(ctx, e, add)
	})
}

// createMany creates n znodes, a thousand below each parent.
func createMany(ctx context.Context, c *client.Client, n int) error {
	const children = 1000
	for d := range n / children {
		parent := fmt.Sprintf("/d%d", d)
		_, err := c.Create(ctx, parent, nil, client.CreateOptions{})
		if err == nil {
			err = createChildren(ctx, c, children, func(i int) string { return fmt.Sprintf("%s/n%d", parent, i) })
		}
		if err != nil {
			return fmt.Errorf("create znodes, %d exist: %w", d*children, err)
		}
	}
	return nil
}

// createChildren creates n znodes, a thousand in each transaction, because ZooKeeper needs minutes to create many one by one.
func createChildren(ctx context.Context, c *client.Client, n int, path func(i int) string) error {
	const batchSize = 1000
	for first := 0; first < n; first += batchSize {
		ops := new(client.Ops)
		for i := first; i < min(first+batchSize, n); i++ {
			ops.Create(path(i), newValue(), client.CreateOptions{})
		}
		if _, err := c.Multi(ctx, ops); err != nil {
			return err
		}
	}
	return nil
}

func (l *lab) snapshots(ctx context.Context, e *ensemble, add func(values)) error {
	return l.inRounds(add, func() (v values, err error) {
		// Do this twice, because after its first restart zabkeeper may find a long log, and take its snapshot at once.
		for range 2 {
			if err := expectSnapshot(ctx, e); err != nil {
				return nil, err
			}
		}
		err = withClients(ctx, e, func(c *clients) error {
			v, err = c.duringSnapshot(ctx)
			return err
		})
		return v, err
	})
}

// expectSnapshot returns when no snapshot is being written, and the next is due within snapCount writes. For that, it
// must restart zabkeeper, because snapCount only decides when zabkeeper takes its first snapshot after a start. With
// such a large tree, zabkeeper waits for more than 250,000 writes before each later one.
func expectSnapshot(ctx context.Context, e *ensemble) error {
	if e.kind.name == zabkeeper {
		e.stop()
		if err := e.start(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	return poll(ctx, "the end of earlier snapshots", func() bool { return !slices.ContainsFunc(e.servers, usesSnapshot) })
}

func (c *clients) duringSnapshot(ctx context.Context) (values, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	writing, stop := context.WithCancel(ctx)
	var from, to time.Time
	var snapshotErr error
	var wg sync.WaitGroup
	wg.Go(func() {
		defer stop()
		from, to, snapshotErr = nextSnapshot(writing, c.ensemble)
	})
	writes, err := c.atFixedRate(ctx, writing.Done())
	wg.Wait()
	if err := errors.Join(err, snapshotErr); err != nil {
		return nil, err
	}
	return snapshotValues(writes, from, to)
}

// atFixedRate writes through all clients in turn until the channel 'stop' is closed, and waits for the replies.
func (c *clients) atFixedRate(ctx context.Context, stop <-chan struct{}) (writes []timedWrite, lastErr error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i, begin := 0, time.Now(); ; i++ {
		due := begin.Add(time.Duration(i) * time.Second / snapshotRate)
		time.Sleep(time.Until(due))
		select {
		case <-stop:
			wg.Wait()
			return writes, lastErr
		default:
		}
		wg.Go(func() {
			_, err := c.sessions[i%len(c.sessions)].Set(ctx, benchNode, newValue(), -1)
			took := time.Since(due)
			mu.Lock()
			defer mu.Unlock()
			writes = append(writes, timedWrite{due, took})
			if err != nil {
				lastErr = err
			}
		})
	}
}

// nextSnapshot waits until any server begins a snapshot, and until that server has written it.
func nextSnapshot(ctx context.Context, e *ensemble) (from, to time.Time, err error) {
	var writer *processes.Server
	var file string
	err = poll(ctx, "a snapshot", func() bool {
		for _, s := range e.servers {
			if files := openSnapshots(s, forWriting); len(files) > 0 {
				writer, file = s, files[0]
			}
		}
		return writer != nil
	})
	if err != nil {
		return from, to, err
	}
	// The snapshot is dated back by two polls: it began at some time since the previous poll, and a server may pause
	// before it opens the file.
	from = time.Now().Add(-2 * snapshotPoll)
	err = poll(ctx, "the end of the snapshot", func() bool { return !slices.Contains(openSnapshots(writer, forAnything), file) })
	return from, time.Now(), err
}

func poll(ctx context.Context, what string, condition func() bool) error {
	for {
		if err := pause(ctx, snapshotPoll); err != nil {
			return fmt.Errorf("wait for %s: %w", what, err)
		}
		if condition() {
			return nil
		}
	}
}

// The permissions of a link in /proc/PID/fd say how the file was opened. That matters because zabkeeper also opens a
// snapshot for reading: first to complete it, and later to check it for damage.
const (
	forWriting  os.FileMode = 0o200
	forAnything os.FileMode = 0o600
)

func usesSnapshot(s *processes.Server) bool { return len(openSnapshots(s, forAnything)) > 0 }

// openSnapshots returns the snapshot files that a server has open for this purpose. It inspects the open files, because
// the name of a ZooKeeper snapshot does not show whether it is finished.
func openSnapshots(s *processes.Server, purpose os.FileMode) (files []string) {
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", s.PID()))
	for _, fd := range open {
		name, _ := os.Readlink(fd) // it may be closed by now
		link, err := os.Lstat(fd)
		if err == nil && link.Mode()&purpose != 0 && strings.HasPrefix(filepath.Base(name), "snapshot.") {
			files = append(files, name)
		}
	}
	return files
}

// snapshotValues evaluates the writes that were due between the two given times.
func snapshotValues(writes []timedWrite, from, to time.Time) (values, error) {
	var took []float64
	for _, w := range writes {
		if !w.due.Before(from) && !w.due.After(to) {
			took = append(took, millis(w.took))
		}
	}
	if len(took) < 1000 {
		return nil, fmt.Errorf("a snapshot of %v had only %d writes, too few for p99.9", to.Sub(from), len(took))
	}
	slices.Sort(took)
	return values{
		"snapshot-p50":     median(took),
		"snapshot-p99":     took[len(took)*99/100],
		"snapshot-p999":    took[len(took)*999/1000],
		"snapshot-seconds": to.Sub(from).Seconds(),
	}, nil
}
