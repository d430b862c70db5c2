package page

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
)

// Limits of a deletion, which is one transaction.
const (
	deletionMax      = 5000      // znodes
	deletionBytesMax = 512 << 10 // total length of their paths
	deletionShown    = 200       // paths in the confirmation
)

var (
	errDeletion      = errors.New("this subtree is too large to delete on the page; use 'zabkeeper deleteall'")
	errStaleDeletion = errors.New("the subtree has changed since you read what would be deleted, so nothing was deleted; try again")
)

// deletion is what deleting a subtree would remove.
type deletion struct {
	Znodes     int      `json:"znodes"`
	Ephemerals int      `json:"ephemerals"`
	Unreadable int      `json:"unreadable"` // znodes whose size and kind the user may not see
	Bytes      int64    `json:"bytes"`
	Paths      []string `json:"paths"`  // the first ones, parents before their children
	Digest     string   `json:"digest"` // a hash of all paths, and of when each znode last changed

	all       []nodeToDelete
	pathBytes int
}

// nodeToDelete is a znode of a deletion. Its stat is nil if the user may not read it.
type nodeToDelete struct {
	path string
	stat *client.Stat
}

func (d *deletion) add(path string, stat *client.Stat) error {
	d.all = append(d.all, nodeToDelete{path, stat})
	d.Znodes++
	d.pathBytes += len(path)
	if d.Znodes > deletionMax || d.pathBytes > deletionBytesMax {
		return errDeletion
	}
	if len(d.Paths) < deletionShown {
		d.Paths = append(d.Paths, path)
	}
	if stat == nil {
		d.Unreadable++
		return nil
	}
	d.Bytes += int64(stat.DataLength)
	if stat.EphemeralOwner != 0 {
		d.Ephemerals++
	}
	return nil
}

// planDeletion reads a subtree level by level.
func planDeletion(ctx context.Context, c *client.Client, root string) (*deletion, error) {
	if root == "/" {
		return nil, fmt.Errorf("%w: the root cannot be deleted", errRequest)
	}
	if isReserved(root) {
		return nil, fmt.Errorf("%w: %s belongs to the servers, and cannot be deleted", errRequest, root)
	}
	d, sum := &deletion{}, sha256.New()
	err := c.Walk(ctx, root, deletionMax, func(path string, stat *client.Stat, refusal error) error {
		if refusal != nil && path == root {
			return refusal
		}
		if refusal != nil { // ZooKeeper before 3.8.4 shows the stat even then
			stat = nil
		}
		changed := int64(0)
		if stat != nil {
			changed = stat.Mzxid
		}
		_, _ = fmt.Fprintf(sum, "%q %d\n", path, changed) // writing to a hash cannot fail
		return d.add(path, stat)
	})
	if errors.Is(err, client.ErrLimitExceeded) {
		return nil, errDeletion
	}
	if err != nil {
		return nil, err
	}
	d.Digest = hex.EncodeToString(sum.Sum(nil))
	return d, nil
}

func describeDeletion(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	return planDeletion(ctx, c, r.FormValue("path"))
}

// deleteSubtree deletes exactly the znodes whose digest the browser sends, or none of them. The transaction names each
// znode, so it fails if another client adds a child at the last moment. A recursive delete would remove that child too.
func deleteSubtree(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	d, err := planDeletion(ctx, c, r.FormValue("path"))
	if err != nil {
		return nil, err
	}
	if r.FormValue("digest") != d.Digest {
		return nil, errStaleDeletion
	}
	var ops client.Ops
	for _, znode := range slices.Backward(d.all) {
		version := client.AnyVersion
		if znode.stat != nil {
			version = znode.stat.Version
		}
		ops.Delete(znode.path, version)
	}
	_, err = c.Multi(ctx, &ops)
	if errors.Is(err, client.ErrNotEmpty) && d.Unreadable > 0 {
		return nil, fmt.Errorf("%w: a znode that you may not read has children, so nothing was deleted", client.ErrNoAuth)
	}
	if errors.Is(err, client.ErrNotEmpty) || errors.Is(err, client.ErrBadVersion) || errors.Is(err, client.ErrNoNode) {
		return nil, errStaleDeletion
	}
	return nil, markUnknownOutcome(err)
}
