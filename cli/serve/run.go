package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/memory"
	"github.com/zabkeeper/zabkeeper/internal/names"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/audit"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// serve reads the settings, opens the log, and runs the server until it ends.
func serve(ctx context.Context, f Flags, stdout io.Writer) error {
	c, t, warnings, err := settings(ctx, f)
	if err != nil {
		for _, w := range warnings { // such as an unknown key, when another one is missing
			err = fmt.Errorf("%w\nwarning: %s", err, w.String())
		}
		return console.Exit(console.StatusUsage, err)
	}
	r := &reloader{flags: f, settings: c}
	if c.Log.File != "" {
		r.file = &logFile{path: c.Log.File}
		if err := r.file.Reopen(); err != nil {
			return console.Exit(console.StatusUsage, err)
		}
		stdout = r.file
	}
	out := NewLogQueue(stdout)
	defer out.Close() //nolint:errcheck // there is nowhere to report it
	log, err := NewLogger(&c.Log, stdout, out)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	log = log.With().Uint32("id", c.ID).Logger()
	r.log = log
	for _, w := range warnings {
		log.Warn().Msg(w.String())
	}
	names.Report(func(host string, err error) { logLookups(log, host, err) })
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	go r.run(ctx)
	if f.pprof != "" {
		if err := servePprof(ctx, f.pprof, log); err != nil {
			return console.Exit(console.StatusFailed, err)
		}
	}
	for {
		err := runServer(ctx, f, c, t, log)
		if errors.Is(err, errScaled) {
			continue
		}
		if errors.Is(err, context.Canceled) { // while the server waited for others
			return nil
		}
		if known, is := errors.AsType[*config.KnownAsError](err); is {
			useAddress(c, t, known, log)
			continue
		}
		if stopped, ok := errors.AsType[*console.ExitError](err); ok && logsJSON(&c.Log, stdout) {
			log.WithLevel(zerolog.FatalLevel).Str("error", console.PlainWords(err)).Msg("the server stopped")
			if c.Log.Format == "json" {
				stopped.Cause = nil // text on standard error could confuse what reads the log
			}
		}
		return err
	}
}

func logLookups(log zerolog.Logger, host string, err error) {
	if err != nil {
		log.Warn().Str("host", host).Err(err).Msg("cannot look up a server's name; using its last known address")
		return
	}
	log.Info().Str("host", host).Msg("a server's name can be looked up again")
}

// useAddress gives this server the address that the others have for it.
func useAddress(c *config.Config, t *config.Table, known *config.KnownAsError, log zerolog.Logger) {
	log.Info().Str("host", known.Host).Msg("zoo.cfg has no address for this server; using the one that the other servers have")
	t.Row(c.ID).Host, c.ListenOnAll = known.Host, true
}

// options returns the node's options from settings and flags.
func (f Flags) options(c *config.Config, t *config.Table, log zerolog.Logger) (o node.Options, err error) {
	o = nodeOptions(c, t, log)
	if f.Join != "" {
		if err := f.asJoining(&o); err != nil {
			return o, err
		}
	}
	if spec := f.faults + f.mode; spec != "" {
		wrong, err := faults.Parse(spec)
		if err != nil {
			return o, err
		}
		o.Faults = &wrong
	}
	if o.Auth, err = authOptions(c); err != nil {
		return o, err
	}
	return o, (&encryption{c: c, log: log}).apply(&o, t)
}

// runServer is runNode for a server that may be a pod of a StatefulSet.
func runServer(ctx context.Context, f Flags, c *config.Config, t *config.Table, log zerolog.Logger) error {
	set, err := openStatefulSet(c.StatefulSet, serviceAccount, log)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	if f.Join == "" {
		if t, err = set.founders(ctx, c, t); err != nil {
			return err
		}
	}
	return runNode(ctx, f, c, t, set, log)
}

// runNode builds the server's options, opens its files, and runs it until ctx or the server ends.
func runNode(ctx context.Context, f Flags, c *config.Config, t *config.Table, set *statefulSet, log zerolog.Logger) (err error) {
	o, err := f.options(c, t, log)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	log.Info().Str("version", console.Version).Str("data", o.DataDir).Str("clients", o.ClientAddress).
		Int("servers", len(o.Members)).Msg("starting")
	memory.TightenCollector()
	AwaitOwnName(ctx, listensOn(ownMember(&o)), net.DefaultResolver.LookupHost, log)
	lock, err := f.prepareDirectory(ctx, c, t, &o)
	if lock != nil {
		defer lock.Close() //nolint:errcheck // the process ends, or locks it again
	}
	for _, l := range o.Opened {
		defer l.Close() //nolint:errcheck // the node closes it, if it starts
	}
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	ended, err := openAuditLog(&o, c)
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	defer ended()
	n, err := node.Open(o)
	o.State = nil
	if err != nil {
		return console.Exit(console.StatusFailed, fmt.Errorf("the server cannot start: %w", withOwner(err, o.DataDir)))
	}
	if err := f.accompany(n, &o, c, t, log); err != nil {
		return console.Exit(console.StatusFailed, errors.Join(err, n.Close()))
	}
	go set.follow(n)
	select {
	case <-ctx.Done():
		log.Info().Msg("shutting down")
		set.leave(n, c.ID)
	case <-set.scaled(n.Done(), c.Data):
		return cmp.Or(console.Failed(n.Close()), errScaled)
	case <-n.Done():
	}
	err = n.Close()
	var table *replica.MisconfiguredError
	if errors.As(err, &table) {
		return console.Exit(console.StatusUsage, err)
	}
	if err != nil {
		return console.Exit(console.StatusFailed, fmt.Errorf("the server stopped: %w", err))
	}
	return nil
}

// accompany starts what goes on beside the server until it ends: its web page, and reports to systemd, to operators and to
// the files of a zoo.cfg.
func (f Flags) accompany(n *node.Node, o *node.Options, c *config.Config, t *config.Table, log zerolog.Logger) error {
	own := t.Row(c.ID)
	inTable := own != nil && own.AdminPort != 0 // where earlier versions ignored it
	if err := serveAdmin(c, n, f.zoocfg != "" && f.admin == "", log); err != nil && (len(t.Rows) > 1 || inTable) {
		log.Error().Err(err).Msg("the server runs without its web page and admin commands, because clients need it")
	} else if err != nil {
		return err
	}
	go memory.PaceCollector(n.Done())
	go reportToSystemd(n)
	go warnOfExpiry(o.Certificates, n.Done(), log)
	if o.Joining.ID != 0 {
		go warnOfOtherEncryption(o, n, log)
	}
	if c.DynamicFile != "" && t.Rows[0].ServerPort != 0 {
		go updateDynamicFile(n, c, log)
	}
	return nil
}

// openAuditLog opens the audit log if the settings name one. ended closes it.
func openAuditLog(o *node.Options, c *config.Config) (ended func(), err error) {
	if c.AuditLog == "" {
		return func() {}, nil
	}
	if err := os.MkdirAll(filepath.Dir(c.AuditLog), 0o700); err != nil { // a new server has no data directory yet
		return nil, fmt.Errorf("audit log: %w", err)
	}
	log, err := audit.Open(c.AuditLog, c.AuditJSON, func(err error) {
		o.Log.Error().Err(err).Msg("the audit log has a gap")
	})
	if err != nil {
		return nil, err
	}
	o.Audit = log.Add
	log.Add(audit.Own("serverStart", clients.Success))
	return func() {
		log.Add(audit.Own("serverStop", "invoked"))
		_ = log.Close() // it has reported lines that it could not write
	}, nil
}

// serveEphemeral runs a server in memory until a signal ends it. It prints one line, with its
// address, when it serves clients.
func serveEphemeral(ctx context.Context, env *cluster.Environment, address string) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s, err := embedded.New(embedded.Options{Address: address})
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	if err := json.NewEncoder(env.Stdout).Encode(map[string]string{"address": s.Address()}); err != nil {
		_ = s.Close() // err says more
		return console.Exit(console.StatusFailed, err)
	}
	<-ctx.Done()
	return console.Failed(s.Close())
}
