// Package signals makes tests independent of the signals that their process has inherited as ignored: HUP under nohup, and INT in
// the background of a script.
//
// Contract: after Reset, children begin with the default action for both signals. The test's own process still survives them.
package signals

import (
	"os"
	"os/signal"
	"syscall"
)

// Reset catches the ignored signals, because a child inherits only that a signal is ignored. Call it in TestMain: once a test has
// caught a signal and released it, the system ignores it again, although signal.Ignored denies that.
func Reset() {
	for _, s := range []os.Signal{syscall.SIGHUP, os.Interrupt} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}
