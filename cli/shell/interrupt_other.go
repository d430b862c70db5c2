//go:build !unix

package shell

import "time"

// awaitPendingSignals gives a Ctrl-C time to arrive. Windows starts a thread for it, and has no way to wait for that.
func awaitPendingSignals() { time.Sleep(20 * time.Millisecond) }
