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
	command  time.Duration // after which a command gives up; a continuous backup only if the store refuses it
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

// ErrRefused says that a store refuses requests, and that only an operator can change that.
var ErrRefused = errors.New("the store refuses this; check the bucket, the credentials and their rights")

// insist repeats a request until it succeeds. It gives up when ctx ends, and if the store refuses the request or fails for long. With
// forever, only a refusal that lasts makes it give up.
func (b *bucket) insist(ctx context.Context, forever bool, what string, request func(context.Context) error) error {
	p := &b.patience
	began := time.Now()
	notRefused := began
	for pause := p.pause; ; pause = min(2*pause, p.pauseMax) {
		err := b.attempt(ctx, began, what, request)
		if err == nil {
			b.trouble.over()
			return nil
		}
		err = fmt.Errorf("%s: %w", what, err)
		switch {
		case ctx.Err() != nil:
			return err
		case !refusal(err):
			notRefused = time.Now()
		case !forever || time.Since(notRefused) > p.command:
			return b.refused(err)
		}
		if !forever && time.Since(began) > p.command {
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

// refusal reports whether a store will answer the same again. The library has already repeated what it takes for passing errors.
func refusal(err error) bool {
	answer, ok := errors.AsType[minio.ErrorResponse](err)
	switch {
	case !ok:
		return false
	case answer.Code == minio.NoSuchUpload, answer.Code == "RequestTimeout": // a new upload can succeed
		return false
	case answer.StatusCode == http.StatusRequestTimeout, answer.StatusCode == http.StatusTooManyRequests:
		return false
	}
	return answer.StatusCode >= 400 && answer.StatusCode < 500
}

// refused explains a refusal. The library sends requests unsigned if it finds no credentials, and does not say so.
func (b *bucket) refused(err error) error {
	if who, _ := b.creds.GetWithContext(nil); who.AccessKeyID == "" {
		return fmt.Errorf("%w; %w: neither AWS_ACCESS_KEY_ID, ~/.aws/credentials nor the machine's role gave any", err, ErrRefused)
	}
	return fmt.Errorf("%w; %w", err, ErrRefused)
}
