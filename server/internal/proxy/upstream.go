package proxy

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// upstream is the ZooKeeper that serves clients.
type upstream struct {
	id            zxid.ServerID
	address       string
	secureAddress string          // "" if TLS has no port of its own
	ctx           context.Context //nolint:containedctx // for the clients' connections
	stop          context.CancelFunc

	proxyEligibility atomic.Pointer[eligibility] // nil until the channel 'probed' is closed
	probed           chan struct{}
}

// probePauseMax is the longest pause between probes of a ZooKeeper that does not answer as it should. The ZooKeeper logs
// each probe.
const probePauseMax = 30 * time.Second

// newProbingUpstream returns an upstream that serves clients as soon as the given function has found out which ones are
// eligible.
func newProbingUpstream(address string, probe func(context.Context) eligibility) *upstream {
	u := &upstream{address: address, probed: make(chan struct{})}
	u.ctx, u.stop = context.WithCancel(context.Background())
	go func() {
		u.proxyEligibility.Store(new(probe(u.ctx)))
		close(u.probed)
		for pause := firstBytesTimeout; u.proxyEligibility.Load().retry && wait.For(pause, u.ctx.Done()); pause = min(2*pause, probePauseMax) {
			u.proxyEligibility.Store(new(probe(u.ctx)))
		}
	}()
	return u
}

// wasReached reports whether the ZooKeeper was found at its address.
func (u *upstream) wasReached() bool {
	s := u.proxyEligibility.Load()
	return s != nil && s.unreachable == nil
}

// refusalFor returns why a client must connect to a ZooKeeper directly, or nil if the proxy can forward it. The
// argument says whether the client uses TLS. refusalFor waits for the first probe.
func (u *upstream) refusalFor(secure bool) error {
	<-u.probed
	if secure {
		return u.proxyEligibility.Load().encrypted
	}
	return u.proxyEligibility.Load().plain
}
