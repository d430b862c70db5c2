package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// isConnectionError reports whether a request failed because of its connection, so that it can be sent again on the next one.
func isConnectionError(err error) bool {
	return errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, wire.ErrSessionMoved)
}

// isRefusal reports whether a server has answered with an error that is not about the connection, the session or its load.
func isRefusal(err error) bool {
	code, answered := errors.AsType[wire.ErrorCode](err)
	temporary := code == client.ErrSessionExpired || code == client.ErrThrottledOp || code == client.ErrOperationTimeout
	return answered && !temporary && !isConnectionError(err)
}

// mayHaveHappened reports whether a write that ended with err may have been carried out.
func mayHaveHappened(err error) bool {
	_, answered := errors.AsType[wire.ErrorCode](err)
	notSent := errors.Is(err, client.ErrNotSent) || errors.Is(err, client.ErrUnsupported)
	return isConnectionError(err) || errors.Is(err, client.ErrDoneReplyTooLarge) || !answered && !notSent
}

// retryWhileUnknown retries f while its outcome is unknown. f must be idempotent.
func retryWhileUnknown(f func() error) error {
	for retried := false; ; retried = true {
		err := f()
		if !isConnectionError(err) {
			return clearNotSent(err, retried)
		}
	}
}

// unlessOutdated drops the errors of a conditional write that a new read resolves.
func unlessOutdated(err error) error {
	if isConnectionError(err) || isOutdated(err) {
		return nil
	}
	return err
}

// clearNotSent removes ErrNotSent from err if an earlier attempt was sent.
func clearNotSent(err error, sent bool) error {
	switch {
	case !sent || !errors.Is(err, client.ErrNotSent):
		return err
	case errors.Is(err, context.Canceled):
		return context.Canceled
	}
	return context.DeadlineExceeded
}

// retryInNewSession calls f with a context that is pinned to the current session. If that session expires and the
// client continues with a new one, it calls f again.
func retryInNewSession(ctx context.Context, c *client.Client, f func(context.Context) error) error {
	for {
		pinned, renews := c.PinSession(ctx)
		if err := f(pinned); !renews || !errors.Is(err, client.ErrSessionExpired) {
			return err
		}
	}
}

const (
	// cleanupWait is how long a call waits for its cleanup, which then goes on in the background.
	cleanupWait = time.Second
	// overloadPause is the time between two attempts on a server that is overloaded.
	overloadPause = 250 * time.Millisecond
)

// overloaded reports whether the servers were too busy or too slow for a request. With
// client.Options.AnswerTimeout, a request times out although its context has not ended.
func overloaded(err error) bool {
	return errors.Is(err, client.ErrThrottledOp) || errors.Is(err, client.ErrOperationTimeout) ||
		errors.Is(err, context.DeadlineExceeded)
}

// cleanup removes znodes in the background, until that succeeds, is refused permanently, or the session ends. It has no
// deadline, because a session survives an outage of any length. If the cleanup gave up during an outage, the znode
// would stay and block all other participants.
type cleanup struct {
	c    *client.Client
	done chan struct{}
	err  error // set when done is closed
}

// cleanUp starts f, with a context that has the values of ctx but does not end.
func cleanUp(ctx context.Context, c *client.Client, f func(context.Context) error) *cleanup {
	u := &cleanup{c: c, done: make(chan struct{})}
	go func() {
		defer close(u.done)
		for ctx := context.WithoutCancel(ctx); ; time.Sleep(overloadPause) {
			if u.err = f(ctx); !overloaded(u.err) {
				return
			}
		}
	}()
	return u
}

// wait returns the result, unless ctx ends first.
func (u *cleanup) wait(ctx context.Context) error {
	select {
	case <-u.done:
		return u.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitBriefly waits up to cleanupWait if the client is connected, so that with a healthy cluster the znodes are gone
// before the caller's next step.
func (u *cleanup) awaitBriefly() {
	if u.c.State() != client.StateConnected {
		return
	}
	select {
	case <-u.done:
	case <-time.After(cleanupWait):
	}
}
