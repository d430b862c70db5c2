package recipes

import (
	"context"
	"errors"
)

var errReleased = errors.New("the lock was released")

// Context returns a context for work that is done under the lock. It is canceled when ctx ends, when the returned
// function 'end' is called, and when Lost is closed. In the last case context.Cause returns Err. If the lock is lost or
// released already, the context is canceled from the start. A later Release does not cancel it.
//
// FencedMulti and Update write with this context only while the lock is held.
//
// For the lock's client, the context is also pinned to the lock's session (Client.PinSession). Other clients can use
// the context in any of their sessions. If the context is still live after Release, it is no longer pinned.
func (h *Held) Context(ctx context.Context) (held context.Context, end context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	work := &heldContext{Context: ctx, held: h, cancel: cancel}
	work.cancelIfLost()
	if !h.monitored.Load() {
		cancel(errReleased)
	}
	go func() {
		select {
		case <-h.lost:
			work.cancelIfLost()
		case <-ctx.Done():
		}
	}()
	return work, func() { cancel(nil) }
}

// heldContext checks its lock whenever it is consulted. The goroutine that cancels it may run too late for a caller
// that is about to write, especially after the process was paused.
type heldContext struct {
	context.Context
	held   *Held
	cancel context.CancelCauseFunc
}

func (c *heldContext) Done() <-chan struct{} {
	c.cancelIfLost()
	return c.Context.Done()
}

func (c *heldContext) Err() error {
	c.cancelIfLost()
	return c.Context.Err()
}

// Value supplies the pin that ties the context to the lock's session. Calling PinSession instead would choose the
// client's current session, which may be a later one.
func (c *heldContext) Value(key any) any {
	if key == (heldKey{}) {
		return c
	}
	if value := c.Context.Value(key); value != nil {
		return value
	}
	if released := !c.held.monitored.Load(); released && c.Err() == nil {
		return nil
	}
	return c.held.pin.Value(key)
}

func (c *heldContext) cancelIfLost() {
	if err := c.held.Err(); err != nil {
		c.cancel(err)
	}
}
