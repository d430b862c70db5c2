package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// createRequest creates ephemeral znodes below dir, all or none. It creates missing parents in the same transaction, so
// that they are never idle before their first use (see deleteIdlePaths).
type createRequest struct {
	dir     string
	names   []string
	data    string
	mode    client.CreateMode
	dirData []byte // the data of dir, if it has to be created
	guard   string // a znode that must exist, or ""

	pathCreatedIn string // set by the method 'do': the existing znode below which it created parents, or ""
}

// do sends the create and returns the names of the znodes. It does not repeat a request whose outcome is unknown.
func (r *createRequest) do(ctx context.Context, c *client.Client) (created []string, err error) {
	var missing []string // the outermost first
	for {
		ops := new(client.Ops)
		if r.guard != "" {
			ops.Check(r.guard, client.AnyVersion)
		}
		for _, parent := range missing {
			var data []byte
			if parent == r.dir {
				data = r.dirData
			}
			o := client.CreateOptions{ACL: markedACL(c.DefaultACL(), markEmpty)}
			if len(data) > 0 {
				o.ACL = markedACL(c.DefaultACL(), markWithData)
			}
			if parent == "/" { // the chroot belongs to the program, so it is not marked for deletion
				o.ACL = nil
			}
			ops.Create(parent, data, o)
		}
		first := ops.Len()
		for _, name := range r.names {
			ops.Create(zpath.Child(r.dir, name), []byte(r.data), client.CreateOptions{Mode: r.mode})
		}
		var results []client.Result
		if ops.Len() == 1 {
			var path string
			path, err = c.Create(ctx, zpath.Child(r.dir, r.names[0]), []byte(r.data), client.CreateOptions{Mode: r.mode})
			results = []client.Result{{Path: path, Err: err}}
		} else {
			results, err = c.Multi(ctx, ops)
		}
		failed := slices.IndexFunc(results, func(r client.Result) bool { return errors.Is(err, r.Err) })
		next := r.dir
		if len(missing) > 0 {
			next = wire.Parent(missing[0])
		}
		switch {
		case err == nil:
			if len(missing) > 0 {
				r.pathCreatedIn = next
			}
			for _, result := range results[first:] {
				created = append(created, wire.Base(result.Path))
			}
			return created, nil
		case failed == 0 && r.guard != "":
			return nil, fmt.Errorf("%w: %w", ErrLost, err)
		case errors.Is(err, client.ErrNodeExists) && failed >= 0 && failed < first: // another client has created a parent
			missing = nil
		case errors.Is(err, client.ErrNoNode) && next != "": // 'next' is "" if even the chroot's parent is missing
			missing = slices.Insert(missing, 0, next)
		default:
			return nil, err
		}
	}
}

// createUnique carries out the create of one znode with a unique name, even if replies are lost.
func (r *createRequest) createUnique(ctx context.Context, c *client.Client) error {
	r.mode = client.ModeEphemeral
	err := retryWhileUnknown(func() error {
		_, err := r.do(ctx, c)
		return err
	})
	if errors.Is(err, client.ErrNodeExists) { // an earlier attempt succeeded but its reply was lost
		return nil
	}
	deleteIdlePaths(ctx, c, r.pathCreatedIn, effortOnLeaving) // its deletion does not come back here
	return err
}
