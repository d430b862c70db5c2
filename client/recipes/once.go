package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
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
	c       *client.Client
	path    string
	writers client.Perms // the permissions on path, of which the recipe's writers have at least one
	dir     string       // the markers' parent

	// What the last call of do has met:
	replyLost     bool // the reply to an attempt was lost
	markerRefused bool // the last attempt had no space in a quota for the marker, or no right to create it
}

// queueWriters are the permissions of those who put or take entries.
const queueWriters = client.PermCreate | client.PermDelete

func newOnce(c *client.Client, path string, writers client.Perms) *once {
	return &once{c: c, path: path, writers: writers, dir: path + onceSuffix}
}

// do carries out the operations. If they fail, the caller may call this method again with different ones.
func (o *once) do(ctx context.Context, write *client.Ops) error {
	o.replyLost = false
	id := newID()
	createDir := false // the last attempt has found that the markers' parent is missing
	var dirACL []client.ACL
	for {
		ops, path := new(client.Ops), o.dir+"/"+id
		if createDir {
			ops.Create(o.dir, nil, client.CreateOptions{Mode: client.ModeContainer, ACL: dirACL})
		}
		marker := ops.Len()
		results, err := o.c.Multi(ctx, ops.Create(path, nil, client.CreateOptions{Mode: client.ModeEphemeral}).Append(write))
		failedWith := func(i int, code error) bool { return len(results) > i && errors.Is(results[i].Err, code) }
		failed := slices.IndexFunc(results, func(r client.Result) bool { return lacksSpaceOrRights(r.Err) })
		o.markerRefused = lacksSpaceOrRights(err) && failed <= marker // -1 if the server names no operation
		switch {
		case err == nil, failedWith(marker, client.ErrNodeExists): // this attempt or an earlier one has succeeded
			o.removeMarker(ctx, path)
			return nil
		case isConnectionError(err):
			o.replyLost = true
		case failedWith(marker, client.ErrNoNode):
			if dirACL, err = o.markersACL(ctx); err != nil {
				return err
			}
			createDir = true
		case createDir && failedWith(0, client.ErrNodeExists): // another client was faster
			createDir = false
		case createDir && errors.Is(err, client.ErrInvalidACL) && slices.Contains(dirACL, markersCreator): // the client has no login
			dirACL = append([]client.ACL(nil), dirACL[:len(dirACL)-1]...) // nil stands for the default
		case createDir && failedWith(marker, client.ErrNoAuth): // the new parent admits all writers, so the client is none
			return &client.OpError{Op: "write", Path: o.path, Err: client.ErrNoAuth}
		case !createDir && failedWith(marker, client.ErrNoAuth) && o.dir == o.path+onceSuffix:
			// The parent's creator did not know this writer: servers hide digests, and ACLs change. So the session uses its own.
			if o.replyLost {
				if err := o.resolveOutcome(ctx, path, err); err == nil || errors.Is(err, ErrUnknown) {
					return err
				}
			}
			o.dir, o.replyLost = fmt.Sprintf("%s-%x%s", o.path, uint64(o.c.SessionID()), onceSuffix), false
		case o.replyLost && refusedAsWhole(results, err), results == nil && mayHaveHappened(err):
			return o.resolveOutcome(ctx, path, clearNotSent(err, true))
		case o.markerRefused && failed >= 0:
			return fmt.Errorf("a write to %s needs a marker in its sibling %s, which ACLs and quotas must allow: %w", o.path, o.dir, err)
		case o.markerRefused: // by access rules, for example
			return fmt.Errorf("the servers refuse a write to %s, or the marker that it needs in its sibling %s: %w", o.path, o.dir, err)
		default:
			return err
		}
	}
}

const markersPerms = client.PermCreate | client.PermRead | client.PermDelete

var markersCreator = client.ACL{Perms: markersPerms, ID: client.ID{Scheme: "auth"}}

// markersACL returns the ACL for the markers' parent, which admits the recipe's writers. Its last entry is markersCreator, unless
// everyone is a writer. Writers keep the permission to change the ACL, so that a recursive change does not stop at the markers.
func (o *once) markersACL(ctx context.Context) (acl []client.ACL, _ error) {
	var original []client.ACL
	err := retryWhileUnknown(func() (err error) {
		original, _, err = o.c.GetACL(ctx, o.path)
		return err
	})
	switch {
	case errors.Is(err, client.ErrNoNode):
		original = o.c.DefaultACL()
	case err != nil && !errors.Is(err, client.ErrNoAuth): // a producer need not be able to read its queue
		return nil, err
	}
	hidesDigests := defaultacl.HidesDigests(original)
	for _, entry := range original {
		if entry.Perms&o.writers != 0 && (entry.ID.Scheme != "digest" || !hidesDigests) {
			acl = append(acl, client.ACL{Perms: markersPerms | entry.Perms&client.PermAdmin, ID: entry.ID})
		}
	}
	if defaultacl.EveryonesPerms(acl) == 0 {
		acl = append(acl, markersCreator)
	}
	return acl, nil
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
func (o *once) resolveOutcome(ctx context.Context, marker string, cause error) error {
	defer o.removeMarker(ctx, marker)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.c.SessionTimeout()/2)
	defer cancel()
	err := o.findMarker(ctx, marker)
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
func (o *once) findMarker(ctx context.Context, marker string) error {
	for {
		err := syncPath(ctx, o.c, o.dir)
		if err == nil {
			_, _, err = read(ctx, o.c, marker)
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
func (o *once) removeMarker(ctx context.Context, marker string) {
	cleanUp(ctx, o.c, func(ctx context.Context) error { return remove(ctx, o.c, marker) }).awaitBriefly()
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
