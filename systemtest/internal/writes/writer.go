// Package writes keeps a cluster busy with writes during a system test, and checks that none of the acknowledged ones is lost.
//
// Contract: a writer has one request in flight at a time, and ends with its test. Only the test's own goroutine calls its methods.
package writes

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	pauseAfterError = 2 * time.Millisecond // while the client reconnects
	zxidsSampled    = 50                   // Check reads the zxids of about this many of a writer's znodes
)

// creator is a session of our client library or of another one.
type creator interface {
	Create(ctx context.Context, path string, data []byte, o client.CreateOptions) (string, error)
}

// Writer creates sequential znodes, one after another, and remembers which of them were acknowledged.
type Writer struct {
	t       testing.TB
	prefix  string
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu           sync.Mutex
	acknowledged []string
	longestPause time.Duration
	err          error
}

// Start returns a Writer that writes until Stop is called or the test ends, with a pause after each write. The paths
// begin with prefix, whose parent must exist.
func Start(t testing.TB, session creator, prefix string, pause time.Duration) *Writer {
	ctx, cancel := context.WithCancel(t.Context())
	w := &Writer{t: t, prefix: prefix, cancel: cancel}
	w.running.Go(func() { w.write(ctx, session, pause) })
	t.Cleanup(w.running.Wait)
	return w
}

func (w *Writer) write(ctx context.Context, session creator, pause time.Duration) {
	acknowledgedAt := time.Now()
	for attempt := 0; ctx.Err() == nil; attempt++ {
		// Put the attempt's number into the name. Otherwise a later znode could get the same name as a lost one, and
		// hide the loss.
		name := fmt.Sprintf("%s%d-", w.prefix, attempt)
		created, err := session.Create(ctx, name, []byte("x"), client.CreateOptions{Mode: client.ModePersistentSequential})
		w.mu.Lock()
		w.longestPause = max(w.longestPause, time.Since(acknowledgedAt))
		switch {
		case err == nil:
			w.acknowledged = append(w.acknowledged, created)
			acknowledgedAt = time.Now()
		case w.err == nil && ctx.Err() == nil && !errors.Is(err, client.ErrConnectionLoss):
			w.err = err
		}
		w.mu.Unlock()
		if err != nil {
			wait.For(max(pause, pauseAfterError), ctx.Done())
		} else if pause > 0 {
			wait.For(pause, ctx.Done())
		}
	}
}

// Acknowledged returns the paths of the acknowledged writes so far, the oldest first. The caller must not change them.
func (w *Writer) Acknowledged() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.acknowledged
}

// Err returns the first error other than a lost connection. The writer goes on after any error.
func (w *Writer) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Await waits until n more writes are acknowledged.
func (w *Writer) Await(n int) {
	w.t.Helper()
	want := len(w.Acknowledged()) + n
	processes.Eventually(w.t, "writes are acknowledged", func() bool { return len(w.Acknowledged()) >= want })
}

// Stop ends the writes, and returns the longest time without an acknowledgement.
func (w *Writer) Stop() time.Duration {
	w.cancel()
	w.running.Wait()
	return w.longestPause
}

// Check stops the writer. It fails the test unless the reader's server has all acknowledged writes, in their order.
func (w *Writer) Check(reader *client.Client) {
	w.t.Helper()
	w.Stop()
	var err error
	processes.Eventually(w.t, "a server answers", func() bool {
		Sync(w.t, reader)
		err = w.check(w.t.Context(), reader)
		return !errors.Is(err, client.ErrConnectionLoss)
	})
	if err != nil {
		w.t.Fatalf("%d acknowledged writes of %s, read at %s: %v", len(w.acknowledged), w.prefix, reader.Server(), err)
	}
}

func (w *Writer) check(ctx context.Context, reader *client.Client) error {
	parent := path.Dir(w.prefix)
	children, err := reader.Children(ctx, parent)
	if err != nil {
		return err
	}
	if err := checkNames(w.acknowledged, children); err != nil {
		return err
	}
	var previous int64
	for i := 0; i < len(w.acknowledged); i += max(1, len(w.acknowledged)/zxidsSampled) {
		_, stat, err := reader.Get(ctx, w.acknowledged[i])
		if err != nil {
			return err
		}
		if stat.Czxid <= previous {
			return fmt.Errorf("%s was created at 0x%x, and an earlier one at 0x%x", w.acknowledged[i], stat.Czxid, previous)
		}
		previous = stat.Czxid
	}
	return nil
}

// checkNames checks that the acknowledged paths are among their parent's children, and that their sequence numbers grow.
func checkNames(acknowledged, children []string) error {
	if len(acknowledged) == 0 {
		return errors.New("there is nothing to check")
	}
	stored := make(map[string]bool, len(children))
	for _, name := range children {
		stored[name] = true
	}
	previous := ""
	for _, created := range acknowledged {
		if !stored[path.Base(created)] {
			return fmt.Errorf("%s is lost", created)
		}
		number := created[strings.LastIndexByte(created, '-')+1:]
		if number <= previous {
			return fmt.Errorf("%s was acknowledged after the number %s", created, previous)
		}
		previous = number
	}
	return nil
}

// CheckServers stops the writers, and checks their writes at each of the servers.
func CheckServers(t testing.TB, servers []*processes.Server, writers ...*Writer) {
	t.Helper()
	total := 0
	for _, w := range writers {
		w.Stop()
		total += len(w.acknowledged)
	}
	for _, s := range servers {
		reader := processes.Connect(t, client.Options{Servers: []string{s.Client}})
		for _, w := range writers {
			w.Check(reader)
		}
		// Close the session now. Otherwise it would expire at some later moment of the test.
		_ = reader.Close(t.Context())
	}
	t.Logf("each server has all %d acknowledged writes", total)
}
