package console

import (
	"errors"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"

	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
)

// Output is a standard output that remembers its first failed write, so that no command can lose output and
// still report success.
type Output struct {
	w        io.Writer
	firstErr atomic.Pointer[error]
	onClose  atomic.Int32 // a ClosedPipe
}

// ClosedPipe is what a write does if the reader of the output has gone, as after '| head'.
type ClosedPipe int32

// The values of ClosedPipe.
const (
	EndsProcess ClosedPipe = iota
	FailsWrite
	DiscardsText
)

// OnClosedPipe chooses what later writes do. With any choice but the default, a closed standard error no longer ends the process either.
func (o *Output) OnClosedPipe(choice ClosedPipe) {
	if choice != EndsProcess {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	}
	o.onClose.Store(int32(choice))
}

// NewOutput returns an Output that writes to w.
func NewOutput(w io.Writer) *Output { return &Output{w: w} }

func (o *Output) Write(p []byte) (int, error) {
	n, err := o.w.Write(p)
	switch choice := ClosedPipe(o.onClose.Load()); {
	case !errors.Is(err, syscall.EPIPE):
	case choice == DiscardsText:
		return len(p), nil
	case choice == EndsProcess && o.w == io.Writer(os.Stdout):
		interrupt.BrokenOutput()
	}
	if err != nil {
		first := err
		o.firstErr.CompareAndSwap(nil, &first)
	}
	return n, err
}

// Lost returns the error of the first write that failed, or nil.
func (o *Output) Lost() error {
	if err := o.firstErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Direct returns the stream behind an Output, and returns any other stream unchanged. Pass its result to a child
// process, so that the child inherits the file or terminal itself instead of a pipe.
func Direct(w io.Writer) io.Writer {
	if o, ok := w.(*Output); ok {
		return o.w
	}
	return w
}
