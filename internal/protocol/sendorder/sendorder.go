// Package sendorder lets a caller of the client have several blocking calls in flight in an order of its choice: it starts the next
// call when the request of the previous one has its place in the session's order.
package sendorder

import "context"

type key struct{}

// WhenQueued returns a context whose requests call f when their place is fixed. A request that is repeated calls f again.
func WhenQueued(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, key{}, f)
}

// Queued is for the client.
func Queued(ctx context.Context) {
	if f, has := ctx.Value(key{}).(func()); has {
		f()
	}
}
