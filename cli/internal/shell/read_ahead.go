package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/sendorder"
)

// A script sends the requests of consecutive reads together, in the order of their lines. Each line still runs in its turn, and only
// takes its result from here. Only after a lost connection may a result differ from one read in turn; it is then dropped, with all that follow it.

// batchReadsMax limits the reads that are under way or wait for their turn, and so their memory. A list of children has no
// limit to its size, so ls is not read ahead.
const batchReadsMax = 64

// earlyReads has the reads of a script that were started before their turn. The zero value has none.
type earlyReads struct {
	reads   []*earlyRead // in the order of their lines
	hasSent bool         // there has been a batch

	cancel  context.CancelFunc
	running sync.WaitGroup
}

// earlyRead is the run of one line.
type earlyRead struct {
	line    int
	command *command
	input   *input
	done    chan struct{} // closed once the following fields are valid

	result   result
	err      error
	requests atomic.Int32
}

// startReads starts a batch with a line and the reads after it, as far as their text has already arrived. It does nothing while
// reads of the last batch are left.
func (sh *shell) startReads(ctx context.Context, number int, line string, following []byte) {
	a := &sh.ahead
	// After a watch, an event could be printed before a value that is older.
	if len(a.reads) > 0 || sh.client == nil || sh.hasWatched {
		return
	}
	first := plainRead(number, line)
	if first == nil {
		return
	}
	a.stop()
	batch := []*earlyRead{first}
	for next := range bytes.Lines(following) {
		number++
		if len(batch) == batchReadsMax || !bytes.HasSuffix(next, []byte("\n")) {
			break
		}
		if commandLine(string(next)) == "" {
			continue
		}
		r := plainRead(number, string(next))
		if r == nil {
			break
		}
		batch = append(batch, r)
	}
	if len(batch) == 1 {
		return
	}
	a.reads, a.hasSent = batch, true
	ctx, a.cancel = context.WithCancel(ctx)
	for _, r := range batch {
		a.start(ctx, sh, r)
	}
}

// plainRead parses a line that only reads, usually with one request, and prints nothing but its result. For any other
// line it returns nil.
func plainRead(number int, line string) *earlyRead {
	name, rest := cutWord(commandLine(line))
	c := commandNamed(name)
	if c == nil || !c.readsAhead {
		return nil
	}
	words, err := c.split(rest)
	if err != nil {
		return nil
	}
	in, err := c.parse(words)
	if err != nil {
		return nil
	}
	plain := true
	in.flags.Visit(func(f *pflag.Flag) { plain = plain && (f.Name == "stat" || f.Name == ifExists) })
	if !plain {
		return nil
	}
	return &earlyRead{line: number, command: c, input: in, done: make(chan struct{})}
}

// commandLine returns a line without the blanks before it and without its end, or "" if it has no command.
func commandLine(line string) string {
	line = strings.TrimRight(strings.TrimLeft(line, " \t"), "\r\n")
	if strings.TrimSpace(line) == "" || line[0] == '#' {
		return ""
	}
	return line
}

// start returns when the read has its place in the session's order.
func (a *earlyReads) start(ctx context.Context, sh *shell, r *earlyRead) {
	queued := make(chan struct{})
	ctx = sendorder.WhenQueued(ctx, func() {
		if r.requests.Add(1) == 1 {
			close(queued)
		}
	})
	a.running.Go(func() {
		defer close(r.done)
		r.result, r.err = r.command.run(ctx, sh, r.input)
	})
	select {
	case <-queued:
	case <-r.done:
	}
}

// take returns the read of a line, or nil if the line must read for itself.
func (a *earlyReads) take(line int) *earlyRead {
	if len(a.reads) == 0 || a.reads[0].line != line {
		return nil
	}
	r := a.reads[0]
	a.reads[0] = nil // frees the result after its line
	a.reads = a.reads[1:]
	return r
}

// stop drops the reads that are left.
func (a *earlyReads) stop() {
	if a.cancel != nil {
		a.cancel()
		a.running.Wait()
	}
	a.reads, a.cancel = nil, nil
}

func (r *earlyRead) isDone() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// isAnswered reports whether a finished read has a server's answer, which a failure of the connection is not.
func (r *earlyRead) isAnswered() bool {
	return r.err == nil || errors.Is(r.err, client.ErrNoNode) || errors.Is(r.err, client.ErrNoAuth)
}

// runCommand runs a parsed command within its time limit, or takes the result of its early read.
func (sh *shell) runCommand(ctx context.Context, c *command, in *input, limit time.Duration) (res result, err error) {
	r := sh.early
	// This read may wait behind the replies to dropped ones. The client still limits the time between two replies.
	if c.readsAhead && sh.ahead.hasSent {
		limit = 0
	}
	if r != nil && r.isDone() && r.isAnswered() && r.requests.Load() == 1 && !sh.wasInterrupted() {
		return r.result, r.err // without the cost of catching signals
	}
	if r != nil && r.isDone() && !r.isAnswered() { // the outage may be over
		sh.ahead.stop()
		r = nil
	}
	err = sh.interruptible(ctx, limit, func(ctx context.Context) (err error) {
		if r != nil {
			res, err = sh.ahead.await(ctx, r)
		} else {
			res, err = c.run(ctx, sh, in)
		}
		return err
	})
	return res, err
}

// await returns the result of a read, as if it had run with the given context.
func (a *earlyReads) await(ctx context.Context, r *earlyRead) (result, error) {
	select {
	case <-r.done:
	case <-ctx.Done():
		a.stop()
	}
	// After a second request, the following lines may have read an older state than this one.
	if !r.isAnswered() || r.requests.Load() != 1 {
		a.stop()
	}
	switch {
	case !errors.Is(r.err, context.Canceled):
		return r.result, r.err
	case errors.Is(r.err, client.ErrNotSent):
		return result{}, fmt.Errorf("%w: %w", client.ErrNotSent, ctx.Err())
	}
	return result{}, ctx.Err()
}
