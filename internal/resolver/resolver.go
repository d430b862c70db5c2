// Package resolver connects to hosts by name, also while the name service is slow or down.
//
// Every use of a name starts a lookup in the background, unless one is running. A lookup outlives its caller's deadline, because
// a resolver waits for seconds before it asks the next name server. Callers wait for it only if the name has never had an
// address. Otherwise they wait for a moment, and then use the last good addresses. The whole process shares this cache.
package resolver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// lookupTimeout is enough for three name servers that are each tried twice for five seconds.
	lookupTimeout = 35 * time.Second
	// refreshWaitMax is how long after its start a lookup may delay callers for which cached addresses exist.
	refreshWaitMax = 20 * time.Millisecond
	hostsMax       = 1024
)

type resolver struct {
	lookUp func(ctx context.Context, host string) ([]netip.Addr, error)

	mu     sync.Mutex
	hosts  map[string]*host
	report func(host string, err error)
}

// host is what is known about a name. The resolver's lock protects it.
type host struct {
	addresses []netip.Addr  // of the last lookup that succeeded
	err       error         // of the last lookup
	began     time.Time     // when the newest lookup began
	done      chan struct{} // closed when the running lookup ends; nil if none runs
}

var defaultResolver = &resolver{lookUp: func(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}}

// Report makes the package call f when lookups of a name with known addresses begin to fail, and with nil when they work again.
func Report(f func(host string, err error)) {
	defaultResolver.mu.Lock()
	defer defaultResolver.mu.Unlock()
	defaultResolver.report = f
}

// Lookup returns the addresses of a host, which the caller must not change. Its errors are of type *net.DNSError.
func Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return defaultResolver.addresses(ctx, host)
}

// Await waits until each HOST:PORT has been looked up once. Commands call it before a timeout for the servers begins.
func Await(ctx context.Context, addresses ...string) {
	var all sync.WaitGroup
	for _, a := range addresses {
		if name, _, err := net.SplitHostPort(a); err == nil && name != "" && !defaultResolver.tried(name) {
			all.Go(func() { _, _ = Lookup(ctx, name) }) // Dial reports the error
		}
	}
	all.Wait()
}

func (r *resolver) tried(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.hosts[name]
	return h != nil && (h.addresses != nil || h.err != nil)
}

func (r *resolver) addresses(ctx context.Context, name string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	r.mu.Lock()
	h := r.startLookup(name)
	done := h.done
	var useCached <-chan time.Time
	if h.addresses != nil {
		useCached = time.After(refreshWaitMax - time.Since(h.began))
	}
	r.mu.Unlock()
	select {
	case <-done:
	case <-useCached:
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case h.addresses != nil:
		return h.addresses, nil
	case h.err != nil:
		return nil, h.err
	}
	return nil, &net.DNSError{Err: "the name service has not answered yet", Name: name, IsTimeout: true, IsTemporary: true}
}

// startLookup returns a host with a running lookup. mu is held.
func (r *resolver) startLookup(name string) *host {
	h := r.hosts[name]
	if h == nil {
		r.evictOldest()
		h = &host{}
		r.hosts[name] = h
	}
	if h.done == nil {
		h.began, h.done = time.Now(), make(chan struct{})
		go r.refresh(name, h)
	}
	return h
}

// evictOldest forgets the name that was used least recently, if there are too many. mu is held.
func (r *resolver) evictOldest() {
	if r.hosts == nil {
		r.hosts = map[string]*host{}
	}
	if len(r.hosts) < hostsMax {
		return
	}
	oldest := ""
	for name, h := range r.hosts {
		if oldest == "" || h.began.Before(r.hosts[oldest].began) {
			oldest = name
		}
	}
	delete(r.hosts, oldest)
}

func (r *resolver) refresh(name string, h *host) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, err := r.lookUp(ctx, name)
	if _, is := errors.AsType[*net.DNSError](err); !is && len(found) == 0 {
		err = &net.DNSError{Err: fmt.Sprint("no address: ", err), Name: name}
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	r.mu.Lock()
	report, changed := r.report, h.addresses != nil && (err == nil) != (h.err == nil)
	if h.err = err; err == nil {
		h.addresses = found
	}
	close(h.done)
	h.done = nil
	r.mu.Unlock()
	if changed && report != nil {
		report(name, err)
	}
}
