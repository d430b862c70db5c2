package migration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// load runs clients in three languages while the clusters change.
type load struct {
	programs   []*program
	workers    []worker
	all        sync.WaitGroup
	end        context.CancelFunc
	measuredAt time.Time // when pauses was last called
	answered   int64     // acknowledged writes up to then
}

// worker creates znodes one after another, and records the acknowledged ones. At the same time, it changes one znode at
// a constant rate, without waiting for each answer.
type worker struct {
	session      *client.Client
	created      []string
	answered     atomic.Int64 // acknowledged writes of both kinds
	maybeChanged atomic.Int64 // changes whose connection was lost before the answer
	longest      atomic.Int64 // the longest time without an answer since the last call of pauses
	last         atomic.Int64 // the time of the last answer
	expired      bool
}

var rate = flag.Int("rate", 1000, "how many writes a second the clients in Go send together, if the servers are fast enough")

const (
	workers       = 16
	changesAtOnce = 32 // of one worker
)

// writeInterval is the time between two writes: a worker creates and changes znodes at this pace, and so does each client in another language.
func writeInterval() time.Duration { return 2 * workers * time.Second / time.Duration(*rate) }

func (w *worker) change(ctx context.Context, path string) {
	tick := time.NewTicker(writeInterval())
	defer tick.Stop()
	var all sync.WaitGroup
	for range changesAtOnce {
		all.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				if _, err := w.session.Set(ctx, path, []byte("some data of a usual length"), client.AnyVersion); err == nil {
					w.answered.Add(1)
				} else {
					w.maybeChanged.Add(1)
				}
			}
		})
	}
	all.Wait()
}

func (w *worker) run(ctx context.Context, path string) {
	tick := time.NewTicker(writeInterval())
	defer tick.Stop()
	for last := time.Now(); ctx.Err() == nil; <-tick.C {
		created, err := w.session.Create(ctx, path+"/n-", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
		switch {
		case err == nil:
			w.created = append(w.created, created)
			w.answered.Add(1)
			w.longest.Store(max(w.longest.Load(), int64(time.Since(last))))
			last = time.Now()
			w.last.Store(last.UnixNano())
		case errors.Is(err, client.ErrSessionExpired):
			w.expired = true
			return
		}
	}
}

// startLoad starts clients that know the addresses of the new servers, as docs/migrate/migrating-live.md recommends. For most of those in
// Go, these addresses are names that lead to the old servers at first, because the new ones need processor time to pass
// clients on.
func startLoad(t *testing.T, old, new []string) *load {
	t.Helper()
	ctx, end := context.WithCancel(t.Context())
	l := &load{programs: startPrograms(t, new), workers: make([]worker, workers), end: end}
	var renamed atomic.Bool
	defer renamed.Store(true)
	byName := func(ctx context.Context, network, address string) (net.Conn, error) {
		if !renamed.Load() {
			address = old[slices.Index(new, address)]
		}
		return client.DefaultDialer(ctx, network, address)
	}
	for i := range l.workers {
		w, path := &l.workers[i], fmt.Sprintf("/worker%d", i)
		if i < 2 {
			w.session = connect(t, new...)
		} else {
			w.session = dial(t, client.Options{Servers: new, SessionTimeout: sessionTimeout, Dialer: byName})
		}
		_, err := w.session.Create(t.Context(), path, nil, client.CreateOptions{})
		require.NoError(t, err)
		_, err = w.session.Create(t.Context(), path+"-lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(t, err)
		l.all.Go(func() { w.run(ctx, path) })
		l.all.Go(func() { w.change(ctx, path) })
	}
	return l
}

// pauses describes the longest times without an answer since the last call, and the rate of writes.
func (l *load) pauses(t *testing.T) string {
	t.Helper()
	longest, answered, now := int64(0), int64(0), time.Now()
	for i := range l.workers {
		processes.Eventually(t, "a client that still waits gets an answer",
			func() bool { return l.workers[i].last.Load() > now.UnixNano() })
		longest = max(longest, l.workers[i].longest.Swap(0))
		answered += l.workers[i].answered.Load()
	}
	rate := float64(answered-l.answered) / now.Sub(l.measuredAt).Seconds()
	l.measuredAt, l.answered = now, answered
	all := []string{fmt.Sprintf("Go %d ms", time.Duration(longest).Milliseconds())}
	for _, p := range l.programs {
		all = append(all, p.pause(t))
	}
	return fmt.Sprintf("%s; %.0f writes/s by Go", strings.Join(all, ", "), rate)
}

// lostWrites returns the acknowledged sequential znodes that are not among their parent's children, or were acknowledged twice:
// the next create gets the name of a lost one.
func lostWrites(acknowledged, children []string) (lost []string) {
	unclaimed := make(map[string]bool)
	for _, name := range children {
		unclaimed[name] = true
	}
	for _, path := range acknowledged {
		name := path[strings.LastIndexByte(path, '/')+1:]
		if !unclaimed[name] {
			lost = append(lost, path)
		}
		delete(unclaimed, name)
	}
	return lost
}

// stop ends the load, and checks through session that nothing was lost.
func (l *load) stop(t *testing.T, session *client.Client) {
	t.Helper()
	l.end()
	l.all.Wait()
	for _, p := range l.programs {
		p.stop(t)
	}
	writes.Sync(t, session)
	answered := int64(0)
	for i := range l.workers {
		w, path := &l.workers[i], fmt.Sprintf("/worker%d", i)
		answered += w.answered.Load()
		if w.expired {
			t.Errorf("worker %d lost its session", i)
		}
		names, err := session.Children(t.Context(), path)
		require.NoError(t, err)
		slices.Sort(names)
		if lost := lostWrites(w.created, names); len(lost) > 0 {
			t.Errorf("%d acknowledged writes are lost, such as %s", len(lost), lost[0])
		}
		changed, maybe := w.answered.Load()-int64(len(w.created)), w.maybeChanged.Load()
		stat, _, err := session.Exists(t.Context(), path)
		if version := int64(stat.Version); err != nil || version < changed || version > changed+maybe {
			t.Errorf("%s has version %d (%v), but %d changes were acknowledged, and %d had no answer",
				path, version, err, changed, maybe)
		}
		if stat, ok, _ := session.Exists(t.Context(), path+"-lock"); !ok || stat.EphemeralOwner != w.session.SessionID() {
			t.Errorf("worker %d lost its lock", i)
		}
		if last := fmt.Sprintf("n-%010d", len(names)-1); names[len(names)-1] != last {
			t.Errorf("the last of %d nodes is %s, want %s", len(names), names[len(names)-1], last)
		}
		_ = w.session.Close(t.Context()) // while the servers still run
	}
	t.Logf("Go: %d writes", answered)
}
