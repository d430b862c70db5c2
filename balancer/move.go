package balancer

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// When a move has tried every server, it pauses before the next round. The pause doubles from movePauseMin to
// movePauseMax.
const (
	movePauseMin = 10 * time.Millisecond
	movePauseMax = 160 * time.Millisecond
)

// move finds another server for a client whose server is lost. It returns neither a relay nor a reason if the client
// has hung up, or if the balancer is closing.
func (c *mover) move(lost *backend) (*relay, *backend, conntrack.Reason) {
	b := c.b
	c.mu.Lock()
	nowMs := b.nowMs()
	untilMs, why := c.ledger.Lose(nowMs)
	c.mu.Unlock()
	if c.abandoned() {
		return nil, nil, conntrack.None
	}
	if why != conntrack.None {
		return nil, nil, why
	}
	patience := time.Duration(untilMs-nowMs) * time.Millisecond
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	lost.probeSoon()
	refused := map[*backend]bool{}
	for pause := movePauseMin; ctx.Err() == nil; pause = min(2*pause, movePauseMax) {
		b.probeUnhealthy()
		tried := map[*backend]bool{}
		for s := b.chooseForMove(lost, c.home, tried, refused); s != nil; s = b.chooseForMove(lost, c.home, tried, refused) {
			tried[s] = true
			// Any reaction to the probe is enough. There is no need to check the cluster ID, because only the right
			// cluster knows the session.
			b.awaitProbe(ctx, s, min(patience/4, b.o.ProbeTimeout), func() bool { return b.isRecent(s.heardAt) || !s.takesMoves() })
			if confirmed := b.confirm(s); !confirmed {
				continue
			}
			r, answered := c.moveTo(ctx, s)
			if r != nil {
				return r, s, conntrack.None
			}
			if answered {
				refused[s] = true
			}
			if c.abandoned() {
				return nil, nil, conntrack.None
			}
		}
		if len(tried) == 0 && len(refused) > 0 {
			break
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	if len(refused) > 0 {
		return nil, nil, conntrack.Refused
	}
	return nil, nil, conntrack.NoServer
}

func (c *mover) abandoned() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended || c.b.ctx.Err() != nil
}

// moveTo asks server s to resume the session. It returns nil if that fails, and reports whether the server replied at
// all.
func (c *mover) moveTo(ctx context.Context, s *backend) (_ *relay, answered bool) {
	b := c.b
	r := b.connectForMove(ctx, c.client, s)
	if r == nil {
		return nil, false
	}
	c.mu.Lock()
	hello := append(b.preamble(c.client), c.ledger.Hello()...)
	c.mu.Unlock()
	deadline, _ := ctx.Deadline()
	_ = r.server.SetDeadline(deadline)
	r.send(hello, time.Now())
	frame, err := readFirst(r.server)
	_ = r.server.SetDeadline(time.Time{})

	c.mu.Lock()
	accepted := err == nil && !c.ended && c.ledger.Greet(frame)
	if accepted {
		c.relay = r
	}
	c.mu.Unlock()
	if !accepted {
		b.release(r, s)
		return nil, err == nil
	}
	b.noteSession(r, s, frame)
	b.goroutines.Go(c.sendAgain)
	return r, true
}

// connectForMove opens a connection to a server that chooseForMove has returned. It returns nil if that fails.
func (b *Balancer) connectForMove(ctx context.Context, nc net.Conn, s *backend) *relay {
	b.mu.Lock()
	timeout := b.timeout(s)
	b.mu.Unlock()
	server, err := b.dial(ctx, timeout, s.address)
	b.mu.Lock()
	defer b.mu.Unlock()
	s.dialing--
	if errno.Is(err, syscall.ECONNREFUSED) {
		b.markDown(s, err)
	}
	if err != nil {
		s.probeSoon()
		return nil
	}
	if b.ctx.Err() != nil || b.isForeign(s) {
		socket.Abort(server)
		return nil
	}
	r := &relay{client: nc, server: server, marked: true, movable: true, timeoutMs: b.o.HandshakeTimeout.Milliseconds()}
	r.lastActive.Store(time.Now().UnixNano())
	s.conns[r] = struct{}{}
	return r
}

// moveCounts counts the outcomes of connections under KeepConnections. Balancer.mu guards it.
type moveCounts struct {
	moves       uint64
	disconnects [conntrack.Reasons]uint64
	notKept     uint64 // connections whose server did not agree to make them movable
}

func (b *Balancer) reportMove(nc net.Conn, to *backend) {
	b.mu.Lock()
	b.counts.moves++
	b.mu.Unlock()
	b.log.Debug().Str("client", nc.RemoteAddr().String()).Uint32("server", to.id).Msg("client moved")
}

// reportStay records that a client can no longer move, and logs a warning now, without waiting for the client's server to
// fail. Each reason is logged at most once a minute. The caller holds b.mu.
func (b *Balancer) reportStay(r *relay, why conntrack.Reason) {
	// For these two reasons the connection is ending anyway, so no warning is needed.
	if why == conntrack.SessionClosed || why == conntrack.ServerDecided {
		return
	}
	r.stays = why
	if b.warnings[why].Allow() {
		b.log.Warn().Str("client", r.client.RemoteAddr().String()).Stringer("why", why).
			Msg("client cannot move, so it will be disconnected when its server stops")
	}
}

func (b *Balancer) reportDisconnect(nc net.Conn, why conntrack.Reason) {
	if why == conntrack.SessionClosed {
		return
	}
	b.mu.Lock()
	b.counts.disconnects[why]++
	b.mu.Unlock()
	b.log.Warn().Str("client", nc.RemoteAddr().String()).Stringer("why", why).Msg("client disconnected instead of moved")
}

// ledgersBytesMax limits the total memory of all connections' conntrack.Ledgers.
const ledgersBytesMax = 256 << 20

// ledgerMemory implements conntrack.Memory.
type ledgerMemory struct{ bytes atomic.Int64 }

func (m *ledgerMemory) Add(bytes int) (fits bool) {
	return m.bytes.Add(int64(bytes)) <= ledgersBytesMax
}
