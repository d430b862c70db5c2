package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/migration/internal/census"
	"github.com/zabkeeper/zabkeeper/migration/internal/source"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ServerImport copies the tree of a running server through its client port. It runs once. Only Progress is safe for
// concurrent use.
type ServerImport struct {
	ctx    context.Context // ends if the connection to the old server is lost, so that reads do not wait forever
	abort  context.CancelCauseFunc
	old    *client.Client
	reader *source.Reader
	counts *census.Census
}

// Imported describes the tree that a ServerImport has read.
type Imported = source.Summary

// NewServerImport connects to the old server. The import stops when ctx ends.
func NewServerImport(ctx context.Context, connect func(context.Context, client.Options) (*client.Client, error)) (*ServerImport, error) {
	ctx, abort := context.WithCancelCause(ctx)
	connected := false
	old, err := connect(ctx, client.Options{OnState: func(s client.StateChange) {
		if connected {
			abort(fmt.Errorf("lost the connection to %s: %w", s.Server, cmp.Or[error](s.Err, client.ErrConnectionLoss)))
		}
		connected = s.State == client.StateConnected
	}})
	if err != nil {
		abort(nil)
		return nil, err
	}
	return &ServerImport{ctx: ctx, abort: abort, old: old, reader: source.NewReader(old), counts: census.New()}, nil
}

// Close ends the session at the old server.
func (im *ServerImport) Close() {
	remote.Close(im.old)
	im.abort(nil)
}

// LogIn logs in at the old server with each SCHEME:CREDENTIALS.
func (im *ServerImport) LogIn(logins []string) error {
	hasSASL := false
	for _, login := range logins {
		scheme, credentials, _ := strings.Cut(login, ":")
		err := im.old.AddAuth(im.ctx, scheme, []byte(credentials))
		if err != nil && scheme == "sasl" && hasSASL {
			return errors.New("the old server refused a second SASL login; give --source-auth once, for the super user")
		}
		hasSASL = hasSASL || scheme == "sasl"
		// Empty credentials need a check of their own, because servers accept any digest, even an empty one.
		if err != nil || credentials == "" {
			return errors.New("a login of --source-auth failed; check the password, and write digest:USER:PASSWORD or sasl:USER:PASSWORD")
		}
	}
	return nil
}

// Progress returns how many znodes have been read, and how many of them have been checked for changes since.
func (im *ServerImport) Progress() (read, checked int64) { return im.reader.Progress() }

// Run copies the tree to an empty cluster, which then takes over.
func (im *ServerImport) Run(to *Copier) (Imported, error) {
	if err := to.Begin(); err != nil {
		return Imported{}, err
	}
	summary, err := im.read(to.Node)
	if err == nil {
		err = to.Copied(summary.Zxid)
	}
	if err == nil {
		err = to.TakeOver(summary.Zxid)
	}
	if err != nil {
		err = fmt.Errorf("%w; the new cluster serves no clients until you import again", withAdvice(im.ctx, err))
	}
	return summary, im.explainLongList(err)
}

// Rehearse is a dry run of Run.
func (im *ServerImport) Rehearse() (Imported, error) {
	summary, err := im.read(checkNode)
	return summary, im.explainLongList(withAdvice(im.ctx, err))
}

// read takes the census in the same pass as the copy, because a second pass would double the applications' downtime.
func (im *ServerImport) read(store func(*wire.MirrorNode) error) (Imported, error) {
	return im.reader.Read(im.ctx, func(n *wire.MirrorNode) error { return cmp.Or(im.counts.Node(n), store(n)) })
}

// Warnings says what may go wrong with the tree that was read, on servers with these limits. After a failed import, they
// may explain the failure.
func (im *ServerImport) Warnings(read Imported, limits Limits) []string {
	warnings := limits.Warnings(im.counts.Demands)
	if len(read.LowCounters) > 0 {
		warnings = append(warnings, "the old server cannot show counters above 2147483647, so new sequential znodes may sort before "+
			"the existing ones below "+zkfiles.DescribeFirstPaths(read.LowCounters)+"; if their order matters, let the applications consume them first")
	}
	return warnings
}

func (im *ServerImport) explainLongList(err error) error {
	if widest := im.reader.Widest(); errors.Is(err, client.ErrProtocol) && widest != "" {
		return fmt.Errorf("%w; if the list of the children of %s has more than 64 MiB, delete some, or import ZooKeeper's files", err, widest)
	}
	return err
}

func withAdvice(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, source.ErrChanged):
		return fmt.Errorf("%w; stop all clients of the old cluster, and wait until their sessions have expired", err)
	case errors.Is(err, source.ErrHidden):
		return fmt.Errorf("%w; use --source-auth for the super user, or for users with the permissions READ and ADMIN", err)
	// The lost connection is the one to the old cluster, because the copier retries its own requests to the new one.
	case errors.Is(err, client.ErrConnectionLoss):
		return cmp.Or(context.Cause(ctx), errors.New("lost the connection to the old cluster"))
	case errors.Is(err, context.Canceled):
		return cmp.Or(context.Cause(ctx), err)
	}
	return err
}
