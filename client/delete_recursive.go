package client

import (
	"context"
	"errors"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// The limits of DeleteRecursive.
const (
	DeleteLimitDefault = wire.DeleteLimitDefault
	DeleteLimitMax     = wire.DeleteLimitMax
)

// DeleteRecursive deletes a znode and everything below it in one transaction, if
// the znode's version matches and the subtree has at most limit znodes (0 for
// DeleteLimitDefault; DeleteLimitMax is the highest). It returns how many znodes it
// deleted, or ErrUnsupported if the server does not have the extension.
func (c *Client) DeleteRecursive(ctx context.Context, path string, version int32, limit int) (int, error) {
	full, err := c.full("deleteRecursive", path)
	if err != nil {
		return 0, err
	}
	if limit < 0 || limit > wire.DeleteLimitAsked {
		return 0, &OpError{"deleteRecursive", path, ErrBadArguments}
	}
	c.deletions.announceSubtree(path)
	req := c.newRequest(wire.OpDeleteRecursive)
	req.needs = wire.ExtensionsOf(wire.OpDeleteRecursive)
	req.frame = (&wire.DeleteRecursiveRequest{Path: []byte(full), Version: version, Limit: int32(min(limit, DeleteLimitMax))}).
		Append(req.frame)
	var res wire.IntResponse
	err = c.call(ctx, "deleteRecursive", path, req, res.Decode)
	return int(res.Value), err
}

// operationBytes is an upper bound on the size of one operation in a Multi, without its path and data.
const operationBytes = 32

// Deleted says what DeleteAll did.
type Deleted struct {
	Nodes  int  // znodes deleted by this call, not by other clients
	Atomic bool // everything was deleted in one transaction
}

// DeleteAll deletes a znode and everything below it, on any server. With batch 0 it
// tries DeleteRecursive first. If the server does not support that, or the subtree
// has more than DeleteLimitMax znodes, it deletes from the leaves up, 1000 znodes per
// transaction, and starts over if another client changes the subtree. With any other
// batch it goes from the leaves up at once, batch znodes per transaction. Long paths
// make a transaction smaller.
func (c *Client) DeleteAll(ctx context.Context, path string, batch int) (Deleted, error) {
	if path == "/" || batch < 0 {
		return Deleted{}, &OpError{"deleteAll", path, ErrBadArguments}
	}
	if batch == 0 {
		n, err := c.DeleteRecursive(ctx, path, AnyVersion, DeleteLimitMax)
		if !errors.Is(err, ErrUnsupported) && !errors.Is(err, ErrLimitExceeded) {
			return Deleted{n, err == nil}, err
		}
		batch = 1000
	}
	var done Deleted
	for found := false; ; found = true {
		paths, err := c.Subtree(ctx, path)
		if errors.Is(err, ErrNoNode) && found {
			return done, nil
		}
		if err != nil {
			return done, err
		}
		for len(paths) > 0 && err == nil {
			var ops Ops
			rest := paths
			for size := 0; len(rest) > 0 && ops.Len() < batch; rest = rest[:len(rest)-1] {
				last := rest[len(rest)-1]
				if size += len(c.opt.Chroot) + len(last) + operationBytes; size > wire.FrameBytesMax && ops.Len() > 0 {
					break
				}
				ops.Delete(last, AnyVersion)
			}
			if _, err = c.Multi(ctx, &ops); err == nil {
				done.Nodes += ops.Len()
				paths = rest
			}
		}
		if !errors.Is(err, ErrNotEmpty) && !errors.Is(err, ErrNoNode) {
			return done, err
		}
	}
}

// Subtree returns path and all paths below it, level by level. It skips znodes that
// are deleted while it reads.
func (c *Client) Subtree(ctx context.Context, path string) ([]string, error) {
	paths := []string{path}
	leaf := []bool{false} // parallel to paths: the znode had no children when its parent was read
	for i := 0; i < len(paths); i++ {
		if leaf[i] {
			continue
		}
		for child, err := range c.AllChildren(ctx, paths[i], PageOptions{Stats: true}) {
			if errors.Is(err, ErrNoNode) && i > 0 {
				break
			}
			if err != nil {
				return nil, err
			}
			paths = append(paths, strings.TrimSuffix(paths[i], "/")+"/"+child.Name)
			leaf = append(leaf, child.HasStat && child.Stat.NumChildren == 0)
		}
	}
	return paths, nil
}
