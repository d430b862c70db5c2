package client

import (
	"context"
	"errors"
	"time"
)

var errNoAnswer = errors.New("no answer within Options.AnswerTimeout")

// answerContext reports the end of Options.AnswerTimeout as a deadline.
type answerContext struct{ context.Context }

func (c answerContext) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), errNoAnswer) {
		return context.DeadlineExceeded
	}
	return err
}

// withAnswerTimeout returns the context of one request. Servers answer in order, so on a slow link
// a request also waits for the data of those before it. Each of their answers restarts its time.
func (c *Client) withAnswerTimeout(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var check func()
	check = func() {
		c.mu.Lock()
		left := time.Until(c.lastAnswer.Add(c.opt.AnswerTimeout))
		c.mu.Unlock()
		if left > 0 && ctx.Err() == nil {
			time.AfterFunc(left, check)
			return
		}
		cancel(errNoAnswer)
	}
	timer := time.AfterFunc(c.opt.AnswerTimeout, check)
	return answerContext{ctx}, func() {
		timer.Stop()
		cancel(nil)
	}
}
