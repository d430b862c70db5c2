// Package interrupt lets a command clean up before a signal ends it.
//
// Contract. After Catch, the first INT, TERM or HUP only cancels a context, and a second one ends the process at
// once. Otherwise TERM and HUP end it after the cleanups of BeforeExit. A signal that is ignored, as HUP is under nohup, stays ignored.
package interrupt

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// echoTime is how long after the first signal a repetition of it is ignored. timeout(1), for example, signals its child
// and then the child's process group, so the child gets the signal twice.
const echoTime = 50 * time.Millisecond

// quietTime is how long a cleanup may take before the command says why it has not ended.
const quietTime = 500 * time.Millisecond

// Catch returns a context that a signal cancels, and a function 'release'. Call that function once, after the cleanup;
// it returns the signal that was caught, or nil. Until that call, a write to a closed pipe fails instead of ending the
// process.
func Catch(ctx context.Context, stderr io.Writer) (_ context.Context, release func() os.Signal) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	brokenPipes := make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	Checkpoint() // for a signal that came before the calls of Notify
	addCatchers(1)
	caught := make(chan os.Signal)
	go func() {
		first := <-signals
		arrived := time.Now()
		cancel()
		notice := time.AfterFunc(quietTime, func() {
			_, _ = fmt.Fprintln(stderr, "zabkeeper: cleaning up, please wait; a second Ctrl-C leaves that unfinished")
		})
		for s := range signals {
			// When a terminal closes, HUP arrives twice: from the shell, and from the kernel once the shell has exited.
			isEcho := s == first && (s == syscall.SIGHUP || time.Since(arrived) < echoTime)
			if !isEcho {
				raise(s)
			}
		}
		notice.Stop()
		caught <- first
	}()
	return ctx, func() os.Signal {
		signal.Stop(brokenPipes)
		signal.Stop(signals)
		close(signals)
		first := <-caught
		// After TERM or HUP, the caller decides when the process ends.
		if first == nil || first == os.Interrupt {
			addCatchers(-1)
		}
		return first
	}
}

// NotifyContext returns a context that INT, TERM or HUP cancels. Unlike with Catch, further signals have no effect.
func NotifyContext(ctx context.Context) (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(ctx, signals...)
}

// Announce makes a signal print the message and then end the process, until the returned function is called. It is for
// commands that need no cleanup.
func Announce(stderr io.Writer, message string) (release func()) {
	ctx, releaseSignals := Catch(context.Background(), io.Discard)
	var once sync.Once
	release = func() {
		once.Do(func() {
			if s := releaseSignals(); s != nil {
				_, _ = fmt.Fprintln(stderr, message)
				Exit(s)
			}
		})
	}
	context.AfterFunc(ctx, release)
	return release
}

// raise ends the process by signal s. It does not simply exit, because the calling shell would then continue
// with its script.
func raise(s os.Signal) {
	signal.Reset(s)
	if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(s) == nil {
		// Another thread may receive the signal, so give it time to end the process.
		time.Sleep(100 * time.Millisecond)
	}
	number, _ := s.(syscall.Signal)
	os.Exit(128 + int(number))
}

// Reader wraps a reader so that Read fails as soon as ctx ends, even if the underlying read is blocked.
func Reader(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(w, in)
		_ = w.CloseWithError(err)
	}()
	return r
}

// Writer wraps a writer so that Write fails as soon as ctx ends, even if the underlying write is blocked.
func Writer(ctx context.Context, out io.Writer) io.Writer { return writer{ctx, out} }

type writer struct {
	ctx context.Context
	out io.Writer
}

func (w writer) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	p = bytes.Clone(p) // the write may outlive this call
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		n, err = w.out.Write(p)
		done <- err
	}()
	select {
	case err := <-done:
		return n, err
	case <-w.ctx.Done():
		return 0, w.ctx.Err()
	}
}
