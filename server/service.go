package server

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node"
)

// watchdogReports is how many reports the server sends within systemd's watchdog timeout. An event loop that is busy for a
// few seconds misses one or two.
const watchdogReports = 6

// reportToSystemd reports that the server is up, and then regularly its role while its event
// loop responds. It does nothing if systemd has not started this process.
func reportToSystemd(n *node.Node) {
	if ready, _ := daemon.SdNotify(false, "READY=1\nSTATUS="+n.Role()); !ready {
		return
	}
	every, _ := daemon.SdWatchdogEnabled(false) // 0 if it is off
	tick := time.NewTicker(cmp.Or(every/watchdogReports, 10*time.Second))
	defer tick.Stop()
	for {
		select {
		case <-n.Done():
			_, _ = daemon.SdNotify(false, daemon.SdNotifyStopping)
			return
		case <-tick.C:
			if n.Alive() {
				_, _ = daemon.SdNotify(false, "WATCHDOG=1\nSTATUS="+n.Role())
			}
		}
	}
}

// tellSystemd reports what a server that does not serve clients yet is waiting for. It also reports the server as ready,
// because an operator may start the other servers only after that.
func tellSystemd(waiting string) {
	_, _ = daemon.SdNotify(false, "READY=1\nWATCHDOG=1\nSTATUS=waiting: "+waiting)
}

// reloader handles SIGHUP: it opens the log file again, and applies the log level, users, passwords and access rules of the
// settings. New certificates need no signal.
type reloader struct {
	plan *Plan    // in force
	file *logFile // nil without one
	log  zerolog.Logger

	// Why a file could not be opened at the last try; "" if it could.
	logFailure, settingsFailure string
}

// retryEvery is how often a file is tried again that a reload could not open.
const retryEvery = time.Second

// run reloads at each signal until ctx ends.
func (r *reloader) run(ctx context.Context) {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	for {
		var again <-chan time.Time
		if r.logFailure != "" || r.settingsFailure != "" {
			again = time.After(retryEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-hangup:
			r.reload()
		case <-again:
			r.retry()
		}
	}
}

func (r *reloader) reload() {
	r.logFailure = ""
	r.settingsFailure = ""
	if r.file != nil {
		r.reopenLog()
	}
	r.reloadSettings()
}

// retry repeats the parts of a reload that could not open a file.
func (r *reloader) retry() {
	if r.logFailure != "" {
		r.reopenLog()
	}
	if r.settingsFailure != "" {
		r.reloadSettings()
	}
}

func (r *reloader) reopenLog() {
	last := r.logFailure
	r.logFailure = ""
	if err := r.file.Reopen(); err != nil {
		if r.logFailure = err.Error(); r.logFailure != last {
			r.log.Error().Err(err).Msg("could not open the log file again; the old one stays in use")
		}
	}
}

// reloadSettings leaves a file with mistakes to the next signal, because an operator may save it several times while correcting it.
func (r *reloader) reloadSettings() {
	last := r.settingsFailure
	r.settingsFailure = ""
	var applied []string
	next, err := Resolve(r.plan.Flags)
	if err == nil {
		applied, err = r.plan.reloadPolicy(next.Config, r.log)
	}
	if _, isUnreadable := errors.AsType[syscall.Errno](err); isUnreadable {
		if r.settingsFailure = err.Error(); r.settingsFailure != last {
			r.log.Error().Err(err).Msg("the settings cannot be read and were not reloaded; the server keeps trying")
		}
		return
	}
	if err != nil {
		r.log.Error().Err(err).Msg("the settings have mistakes and were not reloaded")
		return
	}
	c := next.Config
	level, err := zerolog.ParseLevel(c.Log.Level)
	if err == nil {
		zerolog.SetGlobalLevel(level)
	}
	if changed := config.Changed(r.plan.Config, c, slices.Concat(applied, []string{"log.level"})...); len(changed) > 0 {
		r.log.Warn().Str("settings", strings.Join(changed, ", ")).Msg("restart the server to apply changed settings")
	}
	r.log.Info().Str("log_level", c.Log.Level).Msg("settings reloaded")
}
