//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

const (
	treeBytesMax  = 8 << 20
	leakNodeBytes = 64 << 10
	leakName      = "leak"
	leakPath      = "/" + leakName
)

// fillOrFree fills the tree up to its limit, or frees it again, so that the other operations run in both states.
func (o *operator) fillOrFree() {
	if o.full {
		deleted := func() bool { return !slices.Contains(o.children("/"), leakName) }
		o.runUntilAchieved(deleted, "deleteall", leakPath)
	} else {
		o.fillTree()
	}
	o.full = !o.full
}

// fillTree creates znodes until the leader refuses one. The acknowledged ones must exist afterwards, and the refused one must not.
func (o *operator) fillTree() {
	o.retry("creating "+leakPath, func() error {
		_, err := o.session.Create(o.Context(), leakPath, nil, client.CreateOptions{})
		if errors.Is(err, client.ErrNodeExists) { // after a lost reply
			return nil
		}
		return err
	})
	var acknowledged []string
	var refused string
	err := o.underFault("a leak of znodes", func() (err error) {
		acknowledged, refused, err = leak(o.Context(), o.session)
		return err
	})
	require.NoError(o, err)
	if bytes := len(acknowledged) * leakNodeBytes; bytes < treeBytesMax/2 {
		o.Errorf("the tree was full after %d bytes, but its limit is %d", bytes, treeBytesMax)
	}
	names := o.children(leakPath)
	for _, name := range acknowledged {
		if !slices.Contains(names, name) {
			o.Fatalf("the acknowledged write of %s/%s was lost", leakPath, name)
		}
	}
	if slices.Contains(names, refused) {
		o.Errorf("%s/%s exists, although its creation was refused", leakPath, refused)
	}
}

// leak creates children of leakPath until one is refused, and returns their names.
func leak(ctx context.Context, c *client.Client) (acknowledged []string, refused string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	data := make([]byte, leakNodeBytes)
	for i := 0; len(acknowledged)*leakNodeBytes <= 2*treeBytesMax; i++ {
		name := strconv.Itoa(i)
		_, err := c.Create(ctx, leakPath+"/"+name, data, client.CreateOptions{})
		switch {
		case err == nil:
			acknowledged = append(acknowledged, name)
		case errors.Is(err, client.ErrQuotaExceeded):
			return acknowledged, name, nil
		case errors.Is(err, client.ErrConnectionLoss) && ctx.Err() == nil: // the znode may exist or not
		default:
			return nil, "", fmt.Errorf("create %s/%s: %w", leakPath, name, err)
		}
	}
	return nil, "", fmt.Errorf("the tree has twice its limit of %d bytes, and no write was refused", treeBytesMax)
}
