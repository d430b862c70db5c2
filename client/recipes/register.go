package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Register keeps an ephemeral znode with this data at path, so that other programs can find a service. It creates the
// znode again after a deletion and, with client.Options.RenewSession, after an expiry.
//
// While another session owns path, such as that of the program's previous run, Register logs that, and waits. If a persistent
// znode is there, it returns ErrTaken. Normally it runs until ctx or the client ends. It then deletes its znode, and returns the
// reason for the end. The parents that it has created stay, because other programs watch them.
func Register(ctx context.Context, c *client.Client, path string, data []byte) error {
	return NewRegistration(c, path, data).Run(ctx)
}

// Registration is Register for a program that must know when it has registered, or that changes its data. Any goroutine may call its methods.
type Registration struct {
	c       *client.Client
	path    string
	newData chan struct{} // tells Run of a Set
	awaited int64         // the other session that Run has last logged

	mu        sync.Mutex
	data      string
	published bool          // the znode is ours, and Run has written the latest data to it
	ended     error         // why Run has returned
	progress  chan struct{} // closed and replaced when one of the last two changes
}

// NewRegistration returns a registration, which has no znode before Run.
func NewRegistration(c *client.Client, path string, data []byte) *Registration {
	return &Registration{c: c, path: path, data: string(data), newData: make(chan struct{}, 1), progress: make(chan struct{})}
}

// Set replaces the data, also for each later znode. It does not wait until Run has written it; Wait does.
func (r *Registration) Set(data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.data = string(data)
	r.published = false
	select {
	case r.newData <- struct{}{}:
	default:
	}
}

// Wait returns nil once the znode exists with the latest data. It fails if ctx or Run ends first.
func (r *Registration) Wait(ctx context.Context) error {
	for {
		r.mu.Lock()
		published, ended, progress := r.published, r.ended, r.progress
		r.mu.Unlock()
		if published || ended != nil {
			return ended
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// change changes the fields that Wait waits for.
func (r *Registration) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	close(r.progress)
	r.progress = make(chan struct{})
}

// Run keeps the znode in place, as Register does. Only one Run may be in progress.
func (r *Registration) Run(ctx context.Context) (err error) {
	r.change(func() { r.ended = nil })
	defer r.change(func() { r.ended = err })
	if wire.CheckPath(r.path) != wire.OK || r.path == "/" {
		return &client.OpError{Op: "register", Path: r.path, Err: client.ErrBadArguments}
	}
	return retryInNewSession(ctx, r.c, func(ctx context.Context) error {
		defer func() {
			r.change(func() { r.published = false })
			isOwn := func(_ []byte, stat client.Stat) bool {
				return stat.EphemeralOwner != 0 && stat.EphemeralOwner == r.c.SessionID()
			}
			cleanUp(ctx, r.c, func(ctx context.Context) error { return removeOwn(ctx, r.c, r.path, isOwn) }).awaitBriefly()
		}()
		for {
			if err := r.keep(ctx); err != nil {
				return err
			}
		}
	})
}

// keep creates or updates the znode, and returns when that may be necessary again.
func (r *Registration) keep(ctx context.Context) error {
	r.mu.Lock()
	data, published := r.data, r.published
	r.mu.Unlock()
	stat, exists, changed, err := existsW(ctx, r.c, r.path)
	if err != nil {
		return err
	}
	defer changed.stop()
	switch {
	case !exists:
		r.change(func() { r.published = false })
		return withPath(ctx, r.c, wire.Parent(r.path), func() error {
			_, err := r.c.Create(ctx, r.path, []byte(data), client.CreateOptions{Mode: client.ModeEphemeral})
			if errors.Is(err, client.ErrNoNode) {
				return err
			}
			return unlessOutdated(err)
		})
	case stat.EphemeralOwner == 0:
		return fmt.Errorf("register %s: %w: the znode is not ephemeral; delete it, or use another path", r.path, ErrTaken)
	case stat.EphemeralOwner != r.c.SessionID():
		r.change(func() { r.published = false })
		if r.awaited != stat.EphemeralOwner {
			r.awaited = stat.EphemeralOwner
			logWait(r.c, "not registered yet: another session has the path; waiting until it ends or deletes its znode", stat, "path", r.path)
		}
	case !published:
		if current, err := r.publish(ctx, data, stat); !current {
			return unlessOutdated(err)
		}
		r.change(func() { r.published = r.data == data })
	}
	select {
	case e := <-changed.events:
		return e.Err
	case <-r.newData:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// publish writes the data to our own znode, unless that has them. It reports whether it has them now.
func (r *Registration) publish(ctx context.Context, data string, own client.Stat) (current bool, err error) {
	stored, stat, err := read(ctx, r.c, r.path)
	if err != nil || stat.Czxid != own.Czxid {
		return false, err
	}
	if string(stored) != data {
		err = setIfUnchanged(ctx, r.c, r.path, []byte(data), stat)
	}
	return err == nil, err
}

// logWait says why a participant does nothing yet, and which session owns the znode that is in its way.
func logWait(c *client.Client, text string, other client.Stat, args ...any) {
	c.Logger().Warn(text, append(args, "session", fmt.Sprintf("%#x", uint64(other.EphemeralOwner)))...)
}
