package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// SetServers replaces the servers that the client tries, as after a change of the cluster's members. It takes what Options.Servers
// takes, but cannot change the chroot. The servers must belong to the same cluster; the session then stays, with its ephemeral
// znodes and watches.
//
// If the client's current server is not among them, the client moves at once. As with any lost connection, a write that is in flight
// then fails with ErrConnectionLoss. A client of dns-srv:// follows those records by itself, and takes no list.
func (c *Client) SetServers(servers ...string) error {
	o := Options{Servers: servers, Chroot: c.opt.Chroot}
	if !c.servers.prefetch { // only the program's own dialer takes other names than HOST:PORT
		o.Dialer = c.opt.Dialer
	}
	if len(servers) == 0 || slices.Contains(servers, "") {
		return fmt.Errorf("%w: no servers, or an empty address", ErrOptions)
	}
	switch err := o.splitServers(); {
	case err != nil:
		return err
	case o.Chroot != c.opt.Chroot:
		return fmt.Errorf("%w: a client cannot change its chroot to %s; dial a new one", ErrOptions, o.Chroot)
	case c.servers.find != nil || isService(o.Servers[0]):
		return fmt.Errorf("%w: a client cannot change from or to dns-srv://; change the records, or dial a new client", ErrOptions)
	}
	c.servers.set(o.Servers)
	c.leaveUnlistedServer()
	return nil
}

// leaveUnlistedServer ends the current connection if its server is not in the list.
func (c *Client) leaveUnlistedServer() {
	c.mu.Lock()
	conn := c.conn
	c.mu.Unlock()
	if conn != nil && !slices.Contains(c.servers.all(), conn.server) {
		hangUp(conn.nc)
	}
}

// serverList has the servers that a client tries. SetServers or a change of the SRV records replaces them.
type serverList struct {
	// find returns the targets of the SRV records. It is nil for a fixed list.
	find     func(context.Context) ([]string, error)
	prefetch bool // look up the servers' names in advance, so that a failover does not wait for that

	refreshing atomic.Bool

	mu        sync.Mutex
	servers   []string                      // in the order of attempts; replaced, and never changed
	rotations map[string]*resolver.Rotation // for each server, which of its DNS addresses to try next
}

func isService(server string) bool {
	_, is := resolver.ServiceName(server)
	return is
}

// init takes Options.Servers. If they name a service, the list is empty until lookUp has succeeded.
func (l *serverList) init(servers []string, prefetch bool) {
	l.prefetch = prefetch
	if name, is := resolver.ServiceName(servers[0]); is {
		l.find = func(ctx context.Context) ([]string, error) { return resolver.LookupService(ctx, name) }
		return
	}
	l.set(servers)
}

// set replaces the servers. The same ones keep their order, so that a round of attempts still reaches each.
func (l *serverList) set(servers []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Equal(slices.Sorted(slices.Values(servers)), slices.Sorted(slices.Values(l.servers))) {
		return
	}
	l.servers = slices.Clone(servers)
	rand.Shuffle(len(l.servers), func(i, j int) { l.servers[i], l.servers[j] = l.servers[j], l.servers[i] })
	l.rotations = map[string]*resolver.Rotation{}
	for _, server := range servers {
		l.rotations[server] = new(resolver.Rotation)
	}
	if l.prefetch {
		resolver.Prefetch(servers...)
	}
}

func (l *serverList) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.servers
}

// rotation also works for a server that has left the list.
func (l *serverList) rotation(server string) *resolver.Rotation {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.rotations[server]; r != nil {
		return r
	}
	return new(resolver.Rotation)
}

// lookUp reads the SRV records, if the list has any. After a failure, the list stays as it is.
func (l *serverList) lookUp(ctx context.Context) error {
	if l.find == nil {
		return nil
	}
	servers, err := l.find(ctx)
	if err == nil {
		l.set(servers)
	}
	return err
}

// refresh is lookUp in the background, because a failover must not wait for DNS.
func (l *serverList) refresh(ctx context.Context) {
	if l.find == nil || l.refreshing.Swap(true) {
		return
	}
	go func() {
		defer l.refreshing.Store(false)
		_ = l.lookUp(ctx) // the next failed attempt tries again
	}()
}
