package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// patience says how failures of a store are handled.
type patience struct {
	grace    time.Duration // a failure that lasts this long is reported
	remind   time.Duration // between reports about the same trouble
	silence  time.Duration // after which a request without progress is sent again
	pause    time.Duration // before the second attempt; each further one doubles it
	pauseMax time.Duration
	parts    time.Duration // between the first parts of an archive, if all is well
	command  time.Duration // after which a command gives up, unless it makes a continuous backup
}

var usualPatience = patience{grace: 2 * time.Second, remind: time.Minute, silence: 30 * time.Second,
	pause: 250 * time.Millisecond, pauseMax: 10 * time.Second, parts: time.Second, command: 3 * time.Minute}

// trouble tells people that a store fails, and when it works again.
type trouble struct {
	say      func(text string)
	standing func() string // says what the trouble means for a continuous backup

	mu     sync.Mutex
	said   time.Time // zero while the store works
	remind time.Duration
}

// explain sets what standing returns.
func (t *trouble) explain(standing func() string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.standing = standing
}

func (t *trouble) complain(reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.said) < t.remind {
		return
	}
	t.said = time.Now()
	t.say(reason + "; trying again" + t.standing())
}

func (t *trouble) over() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.said.IsZero() {
		t.said = time.Time{}
		t.say("the store works again" + t.standing())
	}
}

var errSilent = errors.New("the store does not answer")

// insist repeats a request until it succeeds. It gives up when ctx ends and, unless forever is set, if the store
// refuses the request or fails for long.
func (b *bucket) insist(ctx context.Context, forever bool, what string, request func(context.Context) error) error {
	p := &b.patience
	began := time.Now()
	for pause := p.pause; ; pause = min(2*pause, p.pauseMax) {
		err := b.attempt(ctx, began, what, request)
		if err == nil {
			b.trouble.over()
			return nil
		}
		err = fmt.Errorf("%s: %w", what, err)
		if ctx.Err() != nil || !forever && (refusal(err) || time.Since(began) > p.command) {
			return err
		}
		if time.Since(began) >= p.grace {
			b.trouble.complain(err.Error())
		}
		if !wait.For(pause, ctx.Done()) {
			return err
		}
	}
}

// attempt makes one request, and ends it if the store is silent.
func (b *bucket) attempt(ctx context.Context, began time.Time, what string, request func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	p := new(pulse)
	p.beat()
	go func() {
		look := time.NewTicker(b.patience.grace / 4)
		defer look.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-look.C:
			}
			if p.silence() >= b.patience.grace && time.Since(began) >= b.patience.grace {
				b.trouble.complain(what + ": " + errSilent.Error())
			}
			if p.silence() >= b.patience.silence {
				cancel(errSilent)
			}
		}
	}()
	err := request(context.WithValue(ctx, pulseKey{}, p))
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}

// refusal reports whether a store will answer the same again.
func refusal(err error) bool {
	answer, ok := errors.AsType[minio.ErrorResponse](err)
	if !ok {
		return false
	}
	switch answer.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return false
	}
	return answer.StatusCode >= 400 && answer.StatusCode < 500
}
