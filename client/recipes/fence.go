package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
)

// FencedMulti is Client.Multi for the holder of a lock: the operations are carried out only if it still holds. The servers check that
// in the same transaction, so not even a program that was paused can write after its successor has begun.
//
// ctx must come from Lock.Do, Election.Run, Shards.Run or Held.Context, for a lock that c has taken. If locks are nested, all that c has
// taken must still be held. If one is not, nothing is written, and the error is ErrLost. If the reply is lost, the error is ErrUnknown.
// With ZooKeeper, a Claim cannot fence, and the error is client.ErrUnsupported.
func FencedMulti(ctx context.Context, c *client.Client, ops *client.Ops) ([]client.Result, error) {
	f, err := fenceOf(ctx, c)
	if err == nil && len(f) == 0 {
		err = fmt.Errorf("%w: a fenced write needs the context that Lock.Do, Election.Run or Held.Context gives", client.ErrOptions)
	}
	if err != nil {
		return nil, err
	}
	results, err := c.Multi(ctx, f.check(new(client.Ops)).Append(ops))
	if results != nil {
		results = results[len(f):]
	} else if err != nil && mayHaveHappened(err) && !errors.Is(err, client.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return results, f.explain(err)
}

// heldKey is the context key for the innermost heldContext.
type heldKey struct{}

// fence has the locks that a write depends on.
type fence []*Held

// fenceOf returns the locks of a context, which are none for an ordinary one. It refuses a client that has taken none of them, because
// its write would seem fenced.
func fenceOf(ctx context.Context, c *client.Client) (f fence, err error) {
	foreign := ""
	for {
		under, isUnderLock := ctx.Value(heldKey{}).(*heldContext)
		if !isUnderLock {
			break
		}
		if under.held.c == c {
			f = append(f, under.held)
		} else {
			foreign = under.held.path
		}
		ctx = under.Context
	}
	if len(f) == 0 && foreign != "" {
		return nil, fmt.Errorf("%w: another client holds %s, so it cannot fence this write; use that client", client.ErrOptions, foreign)
	}
	return f, f.loss()
}

// check adds a condition for each lock.
func (f fence) check(ops *client.Ops) *client.Ops {
	for _, h := range f {
		if h.nameRecurs {
			ops.CheckCzxid(h.path, h.token, client.AnyVersion)
		} else {
			ops.Check(h.path, client.AnyVersion)
		}
	}
	return ops
}

// loss returns an ErrLost if the client knows that a lock is lost.
func (f fence) loss() error {
	for _, h := range f {
		if why := h.Err(); why != nil {
			return &fencedError{h.path, why}
		}
	}
	return nil
}

// explain turns the failure of a write into an ErrLost if the loss of a lock has caused it.
func (f fence) explain(err error) error {
	if err == nil || len(f) == 0 || errors.Is(err, ErrUnknown) {
		return err
	}
	if op, isOp := errors.AsType[*client.OpError](err); isOp && isGone(err) {
		if slices.ContainsFunc(f, func(h *Held) bool { return h.path == op.Path }) {
			return &fencedError{op.Path, ErrLost} // without ErrNoNode, which would look like a missing znode of the program
		}
	}
	if errors.Is(err, client.ErrSessionExpired) {
		return &fencedError{f[0].path, client.ErrSessionExpired}
	}
	if loss := f.loss(); loss != nil && errors.Is(err, context.Canceled) {
		return loss
	}
	return err
}

// fencedError matches ErrLost, whatever the reason for the loss was. It also matches that reason.
type fencedError struct {
	path string
	why  error
}

func (e *fencedError) Error() string {
	return fmt.Sprintf("nothing was written, because %s is no longer held: %s", e.path, errortext.Describe(e.why))
}

func (e *fencedError) Unwrap() []error { return []error{ErrLost, e.why} }
