package backup

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// retryPolicy says how failures of a store are handled.
type retryPolicy struct {
	grace        time.Duration // a failure that lasts this long is reported
	stallTimeout time.Duration // a request without progress for this long is sent again
	pause        time.Duration // the pause before the second attempt; it doubles with each further one
	pauseMax     time.Duration
	partInterval time.Duration // the time between the first uploads of an archive; see uploadPause
	recheckFor   time.Duration // how long to keep looking for missing credentials, or for an unlisted upload
	// giveUpAfter is how long a command tolerates failures. An archive gives up only if the store has refused its
	// requests for this long.
	giveUpAfter time.Duration
}

var defaultRetryPolicy = retryPolicy{
	grace:        2 * time.Second,
	stallTimeout: 30 * time.Second,
	pause:        250 * time.Millisecond,
	pauseMax:     10 * time.Second,
	partInterval: time.Second,
	recheckFor:   5 * time.Second,
	giveUpAfter:  3 * time.Minute,
}

// outage reports that a store fails, and when it works again.
type outage struct {
	report      func(text string)
	describeLag func() string // describes what the outage means for a continuous backup

	mu      sync.Mutex
	reports loglimit.Limiter
}

// setDescribeLag sets the function that describes how far behind the store is.
func (t *outage) setDescribeLag(describeLag func() string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.describeLag = describeLag
}

func (t *outage) noteFailure(reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reports.Allow() {
		t.report(reason + "; trying again" + t.describeLag())
	}
}

func (t *outage) noteSuccess() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reports.Reset() {
		t.report("the store works again" + t.describeLag())
	}
}

var errSilent = errors.New("the store does not answer")

// ErrRefused says that a store refuses requests, and that only an operator can change that.
var ErrRefused = errors.New("the store refuses this; check the bucket, the credentials and their rights")

// retry repeats a request until it succeeds. It gives up when ctx ends, when the store refuses the request, or when the
// store has been failing for giveUpAfter. If the argument 'forever' is true, it gives up only when ctx ends, or when
// the store has been refusing the request for giveUpAfter.
func (b *bucket) retry(ctx context.Context, forever bool, what string, request func(context.Context) error) error {
	policy := &b.retryPolicy
	began := time.Now()
	refusedSince := began
	for pause := policy.pause; ; pause = min(2*pause, policy.pauseMax) {
		earlierMiss := b.credentials.lastMiss.Load()
		err := b.attempt(ctx, began, what, request)
		if err == nil {
			b.outage.noteSuccess()
			return nil
		}
		err = fmt.Errorf("%s: %w", what, err)
		refused := isPermanent(err)
		if miss := b.credentials.lastMiss.Load(); refused && miss != earlierMiss { // the request was anonymous
			err = fmt.Errorf("%w; %s", err, miss.why)
			mayPass := miss.isOutage || time.Since(began) < policy.recheckFor
			refused = !mayPass || !deniesAccess(err)
		}
		switch {
		case ctx.Err() != nil, vfs.IsDiskFull(err): // a full disk on this machine is no outage of the store
			return err
		case !refused:
			refusedSince = time.Now()
		case !forever || time.Since(refusedSince) > policy.giveUpAfter:
			return explainRefusal(err)
		}
		if !forever && time.Since(began) > policy.giveUpAfter {
			return err
		}
		if time.Since(began) >= policy.grace {
			b.outage.noteFailure(err.Error())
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
	progress := new(progressClock)
	progress.touch()
	go func() {
		ticker := time.NewTicker(b.retryPolicy.grace / 4)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			if progress.idleTime() >= b.retryPolicy.grace && time.Since(began) >= b.retryPolicy.grace {
				b.outage.noteFailure(what + ": " + errSilent.Error())
			}
			if progress.idleTime() >= b.retryPolicy.stallTimeout {
				cancel(errSilent)
			}
		}
	}()
	err := request(context.WithValue(ctx, progressKey{}, progress))
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return fmt.Errorf("%w; set SSL_CERT_FILE to a file with the store's CA", err)
	}
	return err
}

// isPermanent reports whether a retry would get the same response from the store. The minio library has already
// repeated the requests whose errors it considers temporary.
func isPermanent(err error) bool {
	response, ok := errors.AsType[minio.ErrorResponse](err)
	switch {
	case !ok:
		return false
	case response.StatusCode == http.StatusMovedPermanently: // the bucket is in another region
		return true
	case response.Code == minio.NoSuchUpload, response.Code == "RequestTimeout": // a new upload can succeed
		return false
	case response.StatusCode == http.StatusRequestTimeout, response.StatusCode == http.StatusTooManyRequests:
		return false
	}
	return response.StatusCode >= 400 && response.StatusCode < 500
}

// deniesAccess reports whether a store might accept the same request with credentials.
func deniesAccess(err error) bool {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	return response.StatusCode == http.StatusForbidden || response.StatusCode == http.StatusUnauthorized
}

// explainRefusal adds what the operator should check.
func explainRefusal(err error) error {
	if advice := adviseOnRegion(err); advice != "" {
		return fmt.Errorf("%w; %w: %s", err, ErrRefused, advice)
	}
	return fmt.Errorf("%w; %w", err, ErrRefused)
}

// adviseOnRegion returns advice if a request was sent to, or signed for, a different region than the bucket's.
// Otherwise it returns "".
func adviseOnRegion(err error) string {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	moved := response.StatusCode == http.StatusMovedPermanently
	switch {
	case response.Region != "" && (moved || slices.Contains(wrongRegionCodes, response.Code)):
		return fmt.Sprintf("the bucket is in the region %s; set AWS_REGION=%[1]s", response.Region)
	case moved:
		return "the bucket is in another region or at another address; check AWS_REGION and AWS_ENDPOINT_URL"
	}
	return ""
}

var wrongRegionCodes = []string{"AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException"}
