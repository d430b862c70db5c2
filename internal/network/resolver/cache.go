package resolver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// lookupTimeout is enough for three DNS servers that are each tried twice for five seconds.
	lookupTimeout = 35 * time.Second
	// refreshWaitMax is how long a caller waits for a lookup if a cached result exists. It counts from the start of the
	// lookup.
	refreshWaitMax = 20 * time.Millisecond
	hostsMax       = 1024
)

// lookupFunc performs a DNS lookup. Its result is nil if it fails.
type lookupFunc[T any] func(ctx context.Context, name string) ([]T, error)

// cache holds the last good results of one kind of lookup.
type cache[T any] struct {
	lookUp lookupFunc[T]
	// complete handles a lookup that failed in part. It returns the entries that the lookup found, plus any previously
	// known entries that are missing only because of that failure. Its error describes the failure, and the entries are
	// valid despite it. This function may be nil.
	complete func(ctx context.Context, name string, found, known []T) ([]T, error)

	mu     sync.Mutex
	hosts  map[string]*host[T]
	report func(host string, err error)
}

// host is what is known about a name. The cache's lock protects it.
type host[T any] struct {
	answer []T           // the result of the last lookup that succeeded, at least in part
	err    error         // of the last lookup
	began  time.Time     // when the newest lookup began
	done   chan struct{} // closed when the running lookup ends; nil if none runs
}

func (c *cache[T]) tried(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.hosts[name]
	return h != nil && (h.answer != nil || h.err != nil)
}

// get starts a lookup unless one is running, and waits for its result. If a cached result exists, it waits only until
// waitMax after the start of the lookup, and then returns the cached result.
func (c *cache[T]) get(ctx context.Context, name string, waitMax time.Duration) ([]T, error) {
	c.mu.Lock()
	h := c.startLookup(name)
	done := h.done
	var useCached <-chan time.Time
	if h.answer != nil {
		useCached = time.After(waitMax - time.Since(h.began))
	}
	c.mu.Unlock()
	select {
	case <-done:
	case <-useCached:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case h.answer != nil:
		return h.answer, nil
	case h.err != nil:
		return nil, h.err
	}
	return nil, &net.DNSError{Err: "the name service has not answered yet", Name: name, IsTimeout: true, IsTemporary: true}
}

// startLookup returns a host with a running lookup. mu is held.
func (c *cache[T]) startLookup(name string) *host[T] {
	h := c.hosts[name]
	if h == nil {
		c.evictOldest()
		h = &host[T]{}
		c.hosts[name] = h
	}
	if h.done == nil {
		h.began, h.done = time.Now(), make(chan struct{})
		go c.refresh(name, h)
	}
	return h
}

// evictOldest forgets the name that was used least recently, if there are too many. mu is held.
func (c *cache[T]) evictOldest() {
	if c.hosts == nil {
		c.hosts = map[string]*host[T]{}
	}
	if len(c.hosts) < hostsMax {
		return
	}
	oldest := ""
	for name, h := range c.hosts {
		if oldest == "" || h.began.Before(c.hosts[oldest].began) {
			oldest = name
		}
	}
	delete(c.hosts, oldest)
}

func (c *cache[T]) refresh(name string, h *host[T]) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, err := c.lookUp(ctx, name)
	if _, is := errors.AsType[*net.DNSError](err); !is && found == nil {
		err = &net.DNSError{Err: fmt.Sprint("no address: ", err), Name: name}
	}
	answered := err == nil
	if answered && c.complete != nil {
		found, err = c.complete(ctx, name, found, h.answer) // only this goroutine changes h.answer
	}
	c.mu.Lock()
	report, changed := c.report, h.answer != nil && (err == nil) != (h.err == nil)
	h.err = err
	if answered {
		h.answer = found
	}
	close(h.done)
	h.done = nil
	c.mu.Unlock()
	if changed && report != nil {
		report(name, err)
	}
}
