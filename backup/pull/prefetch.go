package pull

import (
	"context"
	"sync"
)

// prefetch is a request for the next piece, which is under way while its caller works on the previous one.
type prefetch[T any] struct {
	await  func() (T, error)
	cancel context.CancelFunc
}

func startPrefetch[T any](ctx context.Context, fetch func(context.Context) (T, error)) *prefetch[T] {
	ctx, cancel := context.WithCancel(ctx)
	await := sync.OnceValues(func() (T, error) {
		defer cancel()
		return fetch(ctx)
	})
	go await() //nolint:errcheck // the caller's own call gets the result
	return &prefetch[T]{await, cancel}
}

// abandon ends the request, and waits for that. p may be nil.
func (p *prefetch[T]) abandon() {
	if p != nil {
		p.cancel()
		_, _ = p.await()
	}
}
