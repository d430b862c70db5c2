package audit

import (
	"io"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// A small data disk is full for moments by design, until the server has removed its outdated files. So a write that finds no
// space is repeated, spaceRetries times at most.
const (
	spaceRetryEvery = 50 * time.Millisecond
	spaceRetries    = 100
)

// spaceWait is how long the log still waits for a full disk. Only the goroutine that writes the log uses it.
type spaceWait struct {
	retries int           // since the last complete write, so that a disk which stays full delays only one of them
	closing chan struct{} // closed by Log.Close, which must not wait for the disk
}

// retryingWriter writes to a file, and waits out a short lack of space.
type retryingWriter struct {
	file io.Writer
	wait *spaceWait
}

func (w retryingWriter) Write(p []byte) (written int, err error) {
	for {
		n, err := w.file.Write(p[written:])
		written += n
		if err == nil {
			w.wait.retries = 0
			return written, nil
		}
		if !errno.IsDiskFull(err) || w.wait.retries == spaceRetries {
			return written, err
		}
		w.wait.retries++
		if !wait.For(spaceRetryEvery, w.wait.closing) {
			return written, err
		}
	}
}
