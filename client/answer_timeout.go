package client

import (
	"context"
	"slices"
	"time"
)

// One timer enforces Options.AnswerTimeout for all requests. A timer or a context for each would
// add half to the processor time of a client that reads a large tree.

// startAnswerTimer is for a request that is being queued. The caller holds c.mu.
func (c *Client) startAnswerTimer(req *request) {
	if c.opt.AnswerTimeout <= 0 {
		return
	}
	if req.began.IsZero() {
		req.began = time.Now()
	}
	c.expireBy(c.answerDue(req))
}

// answerDue returns when a request times out. Servers answer in order, so on a slow link a request
// also waits for the data of those before it. Each of their answers restarts its time.
func (c *Client) answerDue(req *request) time.Time {
	if c.lastAnswer.After(req.began) {
		return c.lastAnswer.Add(c.opt.AnswerTimeout)
	}
	return req.began.Add(c.opt.AnswerTimeout)
}

// noteAnswerPart restarts the time of all requests. On a slow link, one large value can take longer
// than the timeout, and would do so again in each further attempt.
func (c *Client) noteAnswerPart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastAnswer = time.Now()
}

// expireBy makes sure that expireRequests runs no later than due. The caller holds c.mu.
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
		due := c.answerDue(req)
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
		if req.phase == phaseSent && isOverdue(req) { // it stays in its fifo, as in abandon
			req.phase, req.timedOut = phaseAbandoned, true
			req.done <- struct{}{}
		}
	}
}

// mayRetry reports whether a read that has lost its connection this often gets another attempt.
func (c *Client) mayRetry(req *request, attempts int) bool {
	return attempts < readAttemptsMax || time.Since(req.began) < c.opt.AnswerTimeout
}
