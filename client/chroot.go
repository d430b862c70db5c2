package client

import (
	"context"
	"errors"
)

// Chroot returns the path that the client prepends to all other paths, or "" if there is none.
func (c *Client) Chroot() string { return c.opt.Chroot }

// missingChrootError is an ErrNoNode with a better message.
type missingChrootError string

func (m missingChrootError) Error() string {
	return Describe(ErrNoNode) + ", because the chroot " + string(m) + " does not"
}

func (missingChrootError) Unwrap() error { return ErrNoNode }

// explainMissingChroot replaces an ErrNoNode with an error that names the chroot, if the chroot itself is missing. The
// check costs one request, so the client stops checking once it has seen the chroot.
func (c *Client) explainMissingChroot(ctx context.Context, path string, creates bool, err error) error {
	if path == "/" && !creates {
		// Return the bare error, because a program that checks whether its chroot exists may compare the cause with ==.
		return err
	}
	if c.opt.Chroot == "" || !errors.Is(err, ErrNoNode) || c.chrootSeen.Load() {
		return err
	}
	_, exists, checkErr := c.Exists(ctx, "/")
	if checkErr == nil && !exists {
		return missingChrootError(c.opt.Chroot)
	}
	if exists || errors.Is(checkErr, ErrNoAuth) {
		c.chrootSeen.Store(true)
	}
	return err
}
