package balancer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/balancer/internal/routes"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

var (
	// ErrOptions is returned for invalid Options.
	ErrOptions = errors.New("invalid balancer settings")
	// ErrUnknownServer is returned for a number that no server has.
	ErrUnknownServer = errors.New("no server has that number")
)

// Server is a server of the cluster: its number and where clients connect.
type Server struct {
	ID      uint32
	Address string
}

// Options configure a Balancer. Only Servers is required.
type Options struct {
	Servers []Server
	// HasZero is set if Servers come from a node table that has a server 0. The HTTP routes then accept 0 as a server
	// number.
	HasZero bool
	// RemoteDrain lets other machines drain servers through Handler.
	RemoteDrain bool
	// Follow makes the balancer follow the cluster's membership: servers that join get
	// clients, and clients of servers that leave move to others. Without it, the balancer
	// only uses Servers. ConfigVersion is the version of the configuration that Servers
	// comes from, as Discover returns it.
	Follow        bool
	ConfigVersion uint64
	// Expected is how many servers must be healthy before the balancer serves clients;
	// 0 means a majority.
	Expected int
	// ProbeInterval is the time between two probes of a server; 0 means 500 ms. With KeepConnections, the interval is
	// far longer unless a client is waiting. ProbeTimeout is how long a nearby server may take to reply; 0 means 1 s. A
	// slow server gets up to eight times ProbeTimeout.
	ProbeInterval, ProbeTimeout time.Duration
	// HandshakeTimeout is how long a client may take to send its first frame; 0 means 10 s.
	HandshakeTimeout time.Duration
	// ClientsMax limits the number of connections; 0 means 10000.
	ClientsMax int
	// ProxyProtocol tells zabkeeper servers the address of each client. Their setting
	// "proxies" must name this machine.
	ProxyProtocol bool
	// Dialer opens the connections for probes. If it is nil, client.DefaultDialer is used.
	Dialer client.Dialer
	// Encrypt makes the balancer also use Dialer to connect its clients to the servers. All clients then get the
	// identity of the dialer's certificate. Encrypt cannot be combined with ProxyProtocol.
	Encrypt bool
	// KeepConnections moves clients to another server without disconnecting them. It needs servers that store the
	// results of recent writes.
	KeepConnections bool
	// PipelineWrites applies with KeepConnections. It forwards a write without waiting for the replies to earlier
	// reads. If the server then crashes, the client may be disconnected.
	PipelineWrites bool
	// Login returns the application's SASL credentials. With KeepConnections, it is called for each new connection. A
	// client that logs in with exactly these credentials can move to another server. Login may be nil.
	Login func() (user, password string)
	Log   zerolog.Logger

	named namedCluster // what Discover has found
}

// Balancer routes client connections. New creates it, and Serve runs it.
type Balancer struct {
	o          Options
	log        zerolog.Logger
	ctx        context.Context
	cancel     context.CancelFunc
	goroutines sync.WaitGroup // probes and connections
	slots      chan struct{}  // a semaphore: one token for each client connection
	started    time.Time
	ledgers    ledgerMemory
	frames     framePool

	mu       sync.Mutex
	backends []*backend    // one for each server
	version  uint64        // of the configuration that the backends come from
	changed  chan struct{} // closed and replaced when there is news of a server
	named    namedCluster
	// listedID is the ID of the cluster in use if the field 'named' has no ID, which is the case with a node table. It
	// is "" until a server reports an ID.
	listedID string
	hasZero  bool // the cluster has a server 0, according to Options or to a member
	sessions routes.Sessions
	serving  bool
	refused  uint64 // connections that could not be routed
	counts   moveCounts
	random   *rand.Rand
	warnings [conntrack.Reasons]loglimit.Limiter // for each reason why a client cannot move
}

// New checks o and starts to probe the servers.
func New(o Options) (*Balancer, error) {
	if len(o.Servers) == 0 {
		return nil, fmt.Errorf("%w: no servers", ErrOptions)
	}
	if o.Expected == 0 {
		o.Expected = len(o.Servers)/2 + 1
	}
	if o.Expected < 0 || o.Expected > len(o.Servers) {
		return nil, fmt.Errorf("%w: expected %d healthy servers, but only %d are listed", ErrOptions, o.Expected,
			len(o.Servers))
	}
	if o.Encrypt && (o.Dialer == nil || o.ProxyProtocol) {
		return nil, fmt.Errorf("%w: Encrypt needs a Dialer, and excludes ProxyProtocol", ErrOptions)
	}
	o.ProbeInterval = cmp.Or(o.ProbeInterval, 500*time.Millisecond)
	o.ProbeTimeout = cmp.Or(o.ProbeTimeout, time.Second)
	o.HandshakeTimeout = cmp.Or(o.HandshakeTimeout, 10*time.Second)
	if o.ClientsMax <= 0 {
		o.ClientsMax = 10_000
	}
	b := &Balancer{o: o, log: o.Log, slots: make(chan struct{}, o.ClientsMax),
		changed: make(chan struct{}), started: time.Now()}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.version = o.ConfigVersion
	b.hasZero = o.HasZero
	b.named = o.named
	b.named.detours = maps.Clone(o.named.detours)
	b.random = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	for _, s := range o.Servers {
		if b.find(s.ID) != nil || s.Address == "" {
			b.cancel()
			return nil, fmt.Errorf("%w: server %d at %q needs an address and a number of its own", ErrOptions, s.ID, s.Address)
		}
		b.backends = append(b.backends, b.newBackend(s))
	}
	for _, s := range b.backends {
		b.goroutines.Go(func() { b.probeLoop(s) })
	}
	b.goroutines.Go(b.surveyLoop)
	if o.Follow {
		b.goroutines.Go(b.revisitLoop)
	}
	return b, nil
}

// AwaitExpected blocks until the expected number of servers is healthy, or ctx ends. Do
// not listen for clients before it returns.
func (b *Balancer) AwaitExpected(ctx context.Context) error {
	for {
		b.mu.Lock()
		healthy, changed := 0, b.changed
		for _, s := range b.backends {
			if s.healthy {
				healthy++
			}
		}
		b.mu.Unlock()
		if healthy >= b.o.Expected {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d expected servers are up: %w", healthy, b.o.Expected, ctx.Err())
		}
	}
}

// Serve accepts and routes connections from l until Close is called or l fails.
func (b *Balancer) Serve(l net.Listener) error {
	defer context.AfterFunc(b.ctx, func() { _ = l.Close() })()
	b.setServing(true)
	defer b.setServing(false)
	for {
		nc, err := l.Accept()
		switch {
		case b.ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil: // possibly temporary, such as too many open files
			b.log.Warn().Err(err).Msg("cannot accept a connection; trying again")
			select {
			case <-time.After(100 * time.Millisecond):
			case <-b.ctx.Done():
			}
			continue
		}
		select {
		case b.slots <- struct{}{}:
			b.goroutines.Go(func() {
				defer func() { <-b.slots }()
				b.handle(nc)
			})
		default:
			b.refuse(nc, "too many connections")
		}
	}
}

func (b *Balancer) setServing(on bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.serving = on
}

// refuse closes the connection of a client that cannot be routed. The client will retry.
func (b *Balancer) refuse(nc net.Conn, why string) {
	b.mu.Lock()
	b.refused++
	b.mu.Unlock()
	b.log.Warn().Str("client", nc.RemoteAddr().String()).Str("why", why).Msg("client refused")
	_ = nc.Close()
}

// Close closes all connections and waits for b's goroutines to end.
func (b *Balancer) Close() {
	b.cancel()
	b.mu.Lock()
	for _, s := range b.backends {
		s.closeConnections()
	}
	b.mu.Unlock()
	b.goroutines.Wait()
}

// nowMs returns the milliseconds since b was created.
func (b *Balancer) nowMs() int64 { return time.Since(b.started).Milliseconds() }

// find returns the server with the given number, or nil. The caller holds b.mu, except in New, where no other goroutine
// runs yet.
func (b *Balancer) find(id uint32) *backend {
	for _, s := range b.backends {
		if s.id == id {
			return s
		}
	}
	return nil
}

// notifyChange wakes all goroutines that wait on b.changed. The caller holds b.mu.
func (b *Balancer) notifyChange() {
	close(b.changed)
	b.changed = make(chan struct{})
}
