package client

import (
	"context"
	"slices"
	"time"
)

// One timer enforces Options.AnswerTimeout, the limit on the wait for a reply, for all requests. A timer or a context
// for each request would add 50% to the CPU time of a client that reads a large tree.

// startReplyTimer starts the timeout of a request that is being queued. The caller holds c.mu.
func (c *Client) startReplyTimer(req *request) {
	if c.opt.AnswerTimeout <= 0 {
		return
	}
	if req.began.IsZero() {
		req.began = time.Now()
	}
	c.expireBy(c.replyDue(req))
}

// replyDue returns when a request times out. Servers reply in order, so on a slow link a request also waits for the
// replies to earlier requests. Therefore each reply restarts the timeout.
func (c *Client) replyDue(req *request) time.Time {
	if c.lastReply.After(req.began) {
		return c.lastReply.Add(c.opt.AnswerTimeout)
	}
	return req.began.Add(c.opt.AnswerTimeout)
}

// restartReplyTimeout restarts the timeout of all requests when a part of a long reply arrives. On a slow link, one large
// value can take longer than the timeout, and a retry would be no faster.
func (c *Client) restartReplyTimeout() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastReply = time.Now()
}

// expireBy makes sure that expireRequests runs no later than the given time. The caller holds c.mu.
func (c *Client) expireBy(due time.Time) {
	if !c.expiryDue.IsZero() && !due.Before(c.expiryDue) {
		return
	}
	c.expiryDue = due
	if c.expiry == nil {
		c.expiry = time.AfterFunc(time.Until(due), c.expireRequests)
	} else {
		c.expiry.Reset(time.Until(due))
	}
}

// expireRequests ends the wait for the overdue requests, and sets the timer for the others.
func (c *Client) expireRequests() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expiryDue = time.Time{}
	now := time.Now()
	isOverdue := func(req *request) bool {
		due := c.replyDue(req)
		if now.Before(due) {
			c.expireBy(due)
		}
		return !now.Before(due)
	}
	c.queue = slices.DeleteFunc(c.queue, func(req *request) bool {
		overdue := req.phase == phaseQueued && isOverdue(req)
		if overdue {
			c.finish(req, nil, notSent(context.DeadlineExceeded))
		}
		return overdue
	})
	for _, req := range slices.Concat(c.sent.items[c.sent.head:], c.authSent.items[c.authSent.head:]) {
		// An overdue request stays in its fifo, because its reply may still arrive. Client.abandon does the same.
		if req.phase == phaseSent && isOverdue(req) {
			req.phase, req.timedOut = phaseAbandoned, true
			req.done <- struct{}{}
		}
	}
}

// mayRetry reports whether a read gets another attempt after the given number of attempts have lost their connection.
func (c *Client) mayRetry(req *request, attempts int) bool {
	return attempts < readAttemptsMax || time.Since(req.began) < c.opt.AnswerTimeout
}
