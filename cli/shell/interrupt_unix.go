//go:build unix

package shell

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// awaitPendingSignals returns when a Ctrl-C that was sent to this process has had its effect. Another thread handles it, and may not
// have run yet. So this sends a harmless signal after it: the kernel and Go both deliver the lower number first.
func awaitPendingSignals() {
	arrived := make(chan os.Signal, 1)
	signal.Notify(arrived, syscall.SIGWINCH)
	defer signal.Stop(arrived)
	if syscall.Kill(os.Getpid(), syscall.SIGWINCH) != nil {
		return
	}
	select {
	case <-arrived:
	case <-time.After(time.Second):
	}
}
