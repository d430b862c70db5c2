package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/internal/settings/reload"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

// reloadRequests collects the SIGHUP signals that ask for a reload, and the programs that wait for its result.
type reloadRequests struct {
	hangup  chan os.Signal
	callers reload.Callers
}

// listenForSIGHUP begins to collect requests. Before open is called, SIGHUP ends the process.
func (q *reloadRequests) listenForSIGHUP() {
	q.hangup = make(chan os.Signal, 1)
	signal.Notify(q.hangup, syscall.SIGHUP)
	_ = q.callers.Listen() // if this fails, callers report that the result is unknown
}

func (q *reloadRequests) close() {
	q.callers.Close()
	signal.Stop(q.hangup)
}

// reloader handles SIGHUP: it opens the log file again, and applies the log level, users, passwords and access rules of the
// settings. New certificates need no signal.
type reloader struct {
	plan *process // as it was resolved, without the addresses that the server learns later
	file *logFile // nil if the server does not log to a file
	log  zerolog.Logger

	shellFiles shellFiles // as they were at the start

	logins   *config.Config // the settings whose policy is in force
	logLevel string         // the log level in force

	// Why a file could not be opened at the last try; "" if it could.
	logFailure, settingsFailure string

	last    atomic.Pointer[unappliedChanges]  // what the last reload left undone, for other goroutines; never nil
	applied atomic.Pointer[[]inforce.Setting] // see publishAppliedSettings; never nil
}

// newReloader returns the reloader of a server that has not started yet.
func newReloader(p *process, log zerolog.Logger) *reloader {
	resolved := *p
	resolved.Plan = new(*p.Plan)
	resolved.Config = new(*p.Config)
	resolved.Table = new(*p.Table)
	resolved.Table.Rows = slices.Clone(p.Table.Rows)
	r := &reloader{
		plan:       &resolved,
		log:        log,
		shellFiles: readShellFiles(p.input),
		logins:     resolved.Config,
		logLevel:   p.Config.Log.Level,
	}
	r.last.Store(&unappliedChanges{SettingAmongUsers: len(p.Config.SASL.MisplacedSettings()) > 0})
	r.publishAppliedSettings()
	return r
}

// retryEvery is how often the reloader tries again to open a file that a reload could not open.
const retryEvery = time.Second

// run reloads at each signal until ctx ends.
func (r *reloader) run(ctx context.Context, requests *reloadRequests) {
	for {
		var again <-chan time.Time
		if r.logFailure != "" || r.settingsFailure != "" {
			again = time.After(retryEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-requests.hangup:
			requests.callers.Answer(r.reload)
		case <-again:
			r.retryUnopenedFiles()
		}
	}
}

func (r *reloader) reload() reload.Result {
	r.logFailure = ""
	r.settingsFailure = ""
	if r.file != nil {
		r.reopenLog()
	}
	result := r.reloadSettings()
	if r.logFailure != "" {
		result.Warnings = append(result.Warnings, logStaysOpen+": "+r.logFailure)
	}
	// Use empty lists instead of nil, so that programs that read the result always find a list.
	result.Applied = append([]string{}, result.Applied...)
	result.RestartPending = append([]string{}, r.unappliedState().RestartPending...)
	return result
}

// retryUnopenedFiles repeats the parts of a reload that could not open a file.
func (r *reloader) retryUnopenedFiles() {
	if r.logFailure != "" {
		r.reopenLog()
	}
	if r.settingsFailure != "" {
		r.reloadSettings()
	}
}

const logStaysOpen = "could not open the log file again; the old one stays in use"

func (r *reloader) reopenLog() {
	last := r.logFailure
	r.logFailure = ""
	err := r.file.Reopen()
	if err == nil {
		return
	}
	r.logFailure = err.Error()
	if r.logFailure != last {
		r.log.Error().Err(err).Msg(logStaysOpen)
	}
}

// reloadSettings reads the files, applies what needs no restart, and records the rest.
func (r *reloader) reloadSettings() reload.Result {
	next, err := r.plan.resolve()
	if err != nil {
		return r.recordFailedReload(err)
	}
	c := next.Config
	nextPolicy, err := readPolicy(c)
	if err != nil {
		return r.recordFailedReload(err)
	}
	r.settingsFailure = ""
	for _, warning := range c.SASL.MisplacedSettings() {
		r.log.Warn().Msg(warning.String())
	}

	result := reload.Result{Outcome: reload.OK, Warnings: warningsAddedSinceStart(r.plan.Plan, next, nextPolicy.Rules)}
	left := findUnapplied(r.plan, next)
	r.applyPolicy(c, nextPolicy, &result, left)
	r.applyProtections(next, nextPolicy, &result, left)
	r.shellFiles.reportEditsSinceStart(&result, left)
	r.validateKeys(next, &result, left) // last, so that a bad certificate does not delay revoking a password
	if r.setLogLevel(c.Log.Level) {
		result.Applied = append(result.Applied, "log.level")
	}
	r.last.Store(left)
	r.publishAppliedSettings()
	r.logReloaded(c, result.NotRun)
	return result
}

// applyPolicy puts the users, passwords and access rules in force. If that needs a restart, it records them as unapplied
// instead. It marks the reload as failed if a user, password or rule that the new settings revoke stays in force.
func (r *reloader) applyPolicy(c *config.Config, next *policy.Policy, result *reload.Result, left *unappliedChanges) {
	inForce := r.plan.policy.Load()
	changed := changedPolicyKeys(r.logins, c, inForce, next)
	why := whyPolicyNeedsRestart(r.plan.Config, c, inForce)
	if why == "" {
		r.plan.replacePolicy(c, next, r.log)
		r.logins = c
		result.Applied = changed
	} else {
		r.log.Warn().Msg("the users, passwords and access rules stay as they are until a restart, because " + why)
		left.RestartPending = append(left.RestartPending, changed...)
		left.Stale = append(left.Stale, keysThatRevokeAccess(r.logins, c, inForce, next)...)
	}
	if len(left.Stale) > 0 {
		why = cmp.Or(why, "a reload cannot change the logins between servers")
		failReload(result, fmt.Sprintf("until a restart, the server keeps the old %s, because %s", strings.Join(left.Stale, ", "), why))
	}
}

// applyProtections tells the guard of the new settings, and fails the reload if the server would serve no clients after a
// restart with them.
func (r *reloader) applyProtections(next *Plan, nextPolicy *policy.Policy, result *reload.Result, left *unappliedChanges) {
	r.plan.lastSettings.Store(next.Config)
	r.plan.guard.Reload()
	if err := next.checkRequiredProtections(r.plan.guard.Due(), nextPolicy.Rules); err != nil {
		r.log.Error().Msg(err.Error())
		left.Mistake = left.Mistake || !r.plan.hasOmission()
		failReload(result, err.Error())
	}
}

// validateKeys fails the reload if a certificate, secret or keytab would prevent the next start. It warns of a certificate
// with which handshakes fail.
func (r *reloader) validateKeys(next *Plan, result *reload.Result, left *unappliedChanges) {
	err := next.checkKeysLoad()
	if err == nil {
		for _, warning := range next.handshakeWarnings() {
			r.log.Warn().Msg(warning)
			result.Warnings = append(result.Warnings, warning)
		}
		return
	}
	r.log.Error().Err(err).Msg(unusableKeys)
	left.Mistake = true
	failReload(result, unusableKeys+": "+wording.Explain(err))
}

// failReload marks a result as failed. Each reason gets a line of its own.
func failReload(result *reload.Result, reason string) {
	result.Outcome = reload.Failed
	if result.Reason != "" {
		result.Reason += "\n"
	}
	result.Reason += reason
}

func (r *reloader) logReloaded(c *config.Config, notRun []string) {
	if pending := r.unappliedState().RestartPending; len(pending) > 0 {
		r.log.Warn().Str("settings", strings.Join(pending, ", ")).Msg("restart the server to apply changed settings")
	}
	line := r.log.Info().Str("log_level", c.Log.Level)
	if len(notRun) > 0 {
		line = line.Strs("not_run_again", notRun)
	}
	line.Msg("settings reloaded")
}

const unusableKeys = "the server could not start with these files"

// checkKeysLoad returns an error if a certificate, secret or keytab of the settings would prevent a start.
func (p *Plan) checkKeysLoad() error {
	if _, err := nodeoptions.AuthOptions(p.Config); err != nil {
		return err
	}
	if p.Table == nil { // the server has yet to join
		return nil
	}
	files := &encryption.Keys{Config: p.Config, Log: zerolog.Nop()}
	return files.ConfigureNodeTLS(new(node.Options), p.Table)
}

// handshakeWarnings describes the handshakes that would fail with the certificates of the settings.
func (p *Plan) handshakeWarnings() []string {
	if p.Table == nil { // the server has yet to join
		return nil
	}
	return encryption.HandshakeWarnings(p.Config, p.Table, p.advertisedHost())
}

// recordFailedReload records and reports a failed reload. A file that cannot be read is retried automatically. A file with mistakes
// is read again only at the next signal, because an operator may save it several times while correcting it.
func (r *reloader) recordFailedReload(err error) reload.Result {
	left := *r.last.Load()
	left.Mistake = true
	r.last.Store(&left)

	last := r.settingsFailure
	r.settingsFailure = ""
	_, isUnreadable := errors.AsType[syscall.Errno](err)
	if isUnreadable {
		r.settingsFailure = err.Error()
	}
	switch {
	case !isUnreadable:
		r.log.Error().Err(err).Msg("the settings have mistakes and were not reloaded")
	case r.settingsFailure != last:
		r.log.Error().Err(err).Msg("the settings cannot be read and were not reloaded; the server keeps trying")
	}
	return reload.Result{Outcome: reload.Failed, Reason: "all settings stay as they were:\n" + wording.Explain(err)}
}

// setLogLevel reports whether the level has changed.
func (r *reloader) setLogLevel(name string) bool {
	level, err := zerolog.ParseLevel(name)
	// An invalid level can only come from a flag, and the server has already checked its flags at the start.
	if err != nil {
		return false
	}
	zerolog.SetGlobalLevel(level)
	changed := name != r.logLevel
	r.logLevel = name
	return changed
}

// unappliedState returns what the last reload has left undone. Any goroutine but the event loop may call it.
func (r *reloader) unappliedState() diagnosis.Reload {
	return r.last.Load().toDiagnosis(r.plan.node.Load())
}
