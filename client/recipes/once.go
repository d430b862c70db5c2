package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// ErrUnknown means that the write of a queue, a Counter, Update or FencedMulti may or may not have happened: its reply was
// lost, and the session or the context ended before a server could tell. It wraps that reason.
var ErrUnknown = errors.New("the outcome is unknown")

// onceSuffix is appended to a recipe's path for the markers of its writes.
const onceSuffix = "-__once__"

// A once is a write that happens exactly once, even if replies are lost. It is a multi that also creates a marker, an
// ephemeral znode with a unique name. If the marker exists, the write has happened. The markers are not below the
// recipe's path, because kazoo would mistake them for entries there.
//
// Markers end with their session, so the context of all calls must be pinned to it.
type once struct {
	c      *client.Client
	dir    string
	marker string

	// What the last call of do has met:
	replyLost     bool // the reply to an attempt was lost
	markerRefused bool // the last attempt had no space in a quota for the marker, or no right to create it
}

func newOnce(c *client.Client, path string) *once {
	dir := path + onceSuffix
	return &once{c: c, dir: dir, marker: dir + "/" + newID()}
}

// do carries out the operations that the function 'add' appends. If they fail, the caller may call this method again
// with different operations.
func (o *once) do(ctx context.Context, add func(*client.Ops)) error {
	o.replyLost = false
	createDir := false // the last attempt has found that the markers' parent is missing
	for {
		ops := new(client.Ops)
		if createDir {
			ops.Create(o.dir, nil, client.CreateOptions{Mode: client.ModeContainer})
		}
		marker := ops.Len()
		add(ops.Create(o.marker, nil, client.CreateOptions{Mode: client.ModeEphemeral}))
		results, err := o.c.Multi(ctx, ops)
		failedWith := func(i int, code error) bool { return len(results) > i && errors.Is(results[i].Err, code) }
		failed := slices.IndexFunc(results, func(r client.Result) bool { return lacksSpaceOrRights(r.Err) })
		o.markerRefused = lacksSpaceOrRights(err) && failed <= marker // -1 if the server names no operation
		switch {
		case err == nil, failedWith(marker, client.ErrNodeExists): // this attempt or an earlier one has succeeded
			o.removeMarker(ctx)
			return nil
		case isConnectionError(err):
			o.replyLost = true
		case failedWith(marker, client.ErrNoNode):
			createDir = true
		case createDir && failedWith(0, client.ErrNodeExists): // another client was faster
			createDir = false
		case o.replyLost && refusedAsWhole(results, err), results == nil && mayHaveHappened(err):
			return o.resolveOutcome(ctx, clearNotSent(err, true))
		default:
			return err
		}
	}
}

func lacksSpaceOrRights(err error) bool {
	return errors.Is(err, client.ErrQuotaExceeded) || errors.Is(err, client.ErrNoAuth)
}

// refusedAsWhole reports whether the server refused a multi without evaluating its operations. At a limit, the server
// reports ErrMarshalling for one operation, although an earlier one might have failed, too.
func refusedAsWhole(results []client.Result, err error) bool {
	return results == nil || errors.Is(err, client.ErrMarshalling)
}

// resolveOutcome finds out whether a write that was sent has happened, although ctx may have ended: a caller that gives
// up must not lose the entry that it has just taken from a queue. It returns nil if the write has happened, and
// otherwise an error that wraps the given cause.
func (o *once) resolveOutcome(ctx context.Context, cause error) error {
	defer o.removeMarker(ctx)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.c.SessionTimeout()/2)
	defer cancel()
	err := o.findMarker(ctx)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, client.ErrNoNode):
		return cause
	}
	return fmt.Errorf("%w: %w", ErrUnknown, cause)
}

// findMarker returns ErrNoNode if the marker does not exist. It retries until ctx ends, because the stall that has made
// the write time out can make these reads time out too.
func (o *once) findMarker(ctx context.Context) error {
	for {
		err := syncPath(ctx, o.c, o.dir)
		if err == nil {
			_, _, err = read(ctx, o.c, o.marker)
		}
		if !overloaded(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(overloadPause):
		}
	}
}

// removeMarker deletes the marker. No earlier attempt can be carried out after that, because servers refuse requests from a
// connection that the session has left.
func (o *once) removeMarker(ctx context.Context) {
	cleanUp(ctx, o.c, func(ctx context.Context) error { return remove(ctx, o.c, o.marker) }).awaitBriefly()
}

// writeOnce calls f, and calls it again in each new session after an expiry. It stops as soon as f's write has
// happened, or may have happened.
func writeOnce(ctx context.Context, c *client.Client, f func(context.Context) error) (err error) {
	_ = retryInNewSession(ctx, c, func(ctx context.Context) error { // err has the result
		if err = f(ctx); errors.Is(err, ErrUnknown) {
			return nil
		}
		return err
	})
	return err
}
