package server

import (
	"cmp"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/zabkeeper/zabkeeper/node"
)

// watchdogReports is how many reports the server sends within systemd's watchdog timeout. An event loop that is busy for a
// few seconds misses one or two.
const watchdogReports = 6

// reportToSystemd tells systemd that the server is up. After that, it regularly reports the server's role and resets
// the watchdog, but only when the event loop responds. It does nothing if systemd has not started this process.
func reportToSystemd(n *node.Node) {
	if ready, _ := daemon.SdNotify(false, "READY=1\nSTATUS="+n.Role()); !ready {
		return
	}
	every, _ := daemon.SdWatchdogEnabled(false) // 0 if the watchdog is off
	tick := time.NewTicker(cmp.Or(every/watchdogReports, 10*time.Second))
	defer tick.Stop()
	for {
		select {
		case <-n.Done():
			_, _ = daemon.SdNotify(false, daemon.SdNotifyStopping)
			return
		case <-tick.C:
			if n.EventLoopResponds() {
				_, _ = daemon.SdNotify(false, "WATCHDOG=1\nSTATUS="+n.Role())
			}
		}
	}
}

// notifySystemdReadyButWaiting reports what a server that does not serve clients yet is waiting for. It also reports the server as ready,
// because an operator may start the other servers only after that.
func notifySystemdReadyButWaiting(waiting string) {
	_, _ = daemon.SdNotify(false, "READY=1\nWATCHDOG=1\nSTATUS=waiting: "+waiting)
}
