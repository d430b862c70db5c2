package recipes_test

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

var (
	faultSeed    = flag.Uint64("seed", 1, "chooses the faults of TestFaults")
	allFaults    = flag.Bool("all", false, "TestFaults tries every fault at every request")
	otherServers = flag.String("servers", "", "TestFaults uses these servers, such as ZooKeepers, and only breaks contexts and connections")
)

type fault string

const (
	cancelCall  fault = "cancel"
	disconnect  fault = "disconnect" // after a request, this loses its reply
	lateRequest fault = "overtake"   // the client reconnects while its request is on the way
	expire      fault = "expire"
	noMajority  fault = "no majority"
)

// victimTimeout is short, so that an outage soon costs the victim its locks.
const victimTimeout = 2 * time.Second

// TestFaults injects faults into every recipe before and after its requests, on real servers. The scenarios check their recipe's
// guarantee, and that it works afterwards. Then no ephemeral znode and no watch may be left, although the sessions live on.
func TestFaults(t *testing.T) {
	longtests.MarkConcurrent(t)
	var cluster *embedded.Cluster
	servers, faults := strings.Split(*otherServers, ","), []fault{cancelCall, disconnect, lateRequest}
	if *otherServers == "" {
		cluster = embedded.StartCluster(t, 3)
		servers, faults = cluster.Addresses(), append(faults, expire, noMajority)
	}
	rival := dialRenewing(t, client.Options{Servers: servers, SessionTimeout: 40 * time.Second})
	for n, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			cases := 0
			random := rand.New(rand.NewPCG(*faultSeed, uint64(n)))
			try := func(f fault, at int32, after bool) (requests int32) {
				r := &trial{t: t, cluster: cluster, servers: servers, rival: rival, fault: f, requestNumber: at, afterRequest: after,
					longOutage: random.IntN(2) == 0, path: fmt.Sprintf("/faults/%s/%x", scenario.name, random.Uint64())}
				if r.run(scenario.play); t.Failed() {
					t.Fatalf("%s: %q at request %d, after it: %v, -seed %d", scenario.name, f, at, after, *faultSeed)
				}
				return r.requests.Load()
			}
			requests := try("", 0, false)
			for _, f := range faults {
				points := random.Perm(2 * int(requests))
				if !*allFaults && f == noMajority {
					points = points[:random.IntN(3)/2]
				} else if !*allFaults && f != cancelCall {
					points = points[:min(len(points), 4)]
				}
				for _, point := range points {
					try(f, int32(point/2+1), point%2 == 1)
					cases++
				}
			}
			t.Logf("%d faults at %d requests", cases, requests)
		})
	}
}

func dialRenewing(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	o.RenewSession, o.OnState = true, func(client.StateChange) {}
	c, err := client.Dial(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// waitTimeout limits every wait, so that a test fails with a reason.
const waitTimeout = 90 * time.Second

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for began := time.Now(); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Since(began) > waitTimeout {
			t.Errorf("not true after %v: %s", waitTimeout, what)
			return
		}
	}
}

// trial is one scenario with one fault.
type trial struct {
	t             *testing.T
	cluster       *embedded.Cluster
	servers       []string
	path          string
	fault         fault
	requestNumber int32 // the victim's request at which the fault is injected, counted from 1
	afterRequest  bool  // inject the fault at the reply, and not at the request
	longOutage    bool  // an outage lasts until locks are lost

	victim, rival *client.Client  // faults hit the victim; the rival competes with it
	safeCtx       context.Context // for calls that must succeed
	faultCtx      context.Context // for the victim's calls that the fault may end
	cancel        func()
	armed         atomic.Bool // faults are being injected
	requests      atomic.Int32
	expired       atomic.Bool // the fault has expired the victim's session
	injectMu      sync.Mutex
}

func (r *trial) run(scenario func(*trial)) {
	var stop func()
	r.safeCtx, stop = context.WithTimeout(r.t.Context(), waitTimeout)
	defer stop()
	r.faultCtx, r.cancel = context.WithCancel(r.safeCtx)
	r.victim = dialRenewing(r.t, client.Options{Servers: r.servers, SessionTimeout: victimTimeout, Dialer: r.dial})
	defer r.victim.Close(r.safeCtx)
	r.armed.Store(true)
	scenario(r)
	r.heal()
	eventually(r.t, "no ephemeral znode is left", func() bool {
		return !slices.ContainsFunc([]*client.Client{r.victim, r.rival}, func(c *client.Client) bool {
			if c.Sync(r.safeCtx, "/") != nil {
				return true
			}
			left, err := c.GetEphemerals(r.safeCtx, "")
			return err != nil || len(left) > 0
		})
	})
	eventually(r.t, "no watch is left", func() bool {
		return !slices.ContainsFunc(r.servers, func(server string) bool {
			answer, _ := client.FourLetterWord(r.safeCtx, server, "mntr")
			return client.Line(answer, "zk_watch_count") != "0"
		})
	})
}

// heal ends the faults.
func (r *trial) heal() {
	r.injectMu.Lock()
	defer r.injectMu.Unlock()
	r.armed.Store(false)
}

// injectFault injects the fault, and reports whether the connection survives.
func (r *trial) injectFault() bool {
	r.injectMu.Lock()
	defer r.injectMu.Unlock()
	if !r.armed.Load() {
		return true
	}
	switch r.fault {
	case cancelCall:
		r.cancel()
		time.Sleep(time.Millisecond) // the caller usually gives up before the reply arrives; either order must work
	case expire:
		r.expired.Store(true)
		r.cluster.Expire(r.victim.SessionID())
	case noMajority:
		first := r.cluster.Leader()
		r.cluster.Stop(first)
		r.cluster.Stop((first + 1) % 3)
		if r.longOutage {
			r.cancel()
			time.Sleep(victimTimeout)
		}
		r.cluster.Start(first)
		r.cluster.Start((first + 1) % 3)
	default:
		return false
	}
	return true
}

// dial connects the victim through a relay that injects the fault at the chosen request, or at its reply.
func (r *trial) dial(ctx context.Context, network, address string) (net.Conn, error) {
	server, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	clientEnd, relayEnd := net.Pipe()
	var chosenXid atomic.Int64 // the xid
	go relay(relayEnd, server, func(xid int32, frame []byte) bool {
		internal := xid < 0 || strings.Contains(string(frame), wire.PathExtensions) // sent by the client itself, not by a recipe
		if internal || !r.armed.Load() || r.requests.Add(1) != r.requestNumber {
			return true
		}
		if r.afterRequest {
			chosenXid.Store(int64(xid))
			return true
		}
		alive := r.injectFault()
		if !alive && r.fault == lateRequest {
			_ = relayEnd.Close()
			time.Sleep(rand.N(2 * time.Millisecond))
			_, _ = server.Write(frame)
		}
		return alive
	})
	go relay(server, relayEnd, func(xid int32, _ []byte) bool { return xid <= 0 || int64(xid) != chosenXid.Load() || r.injectFault() })
	return clientEnd, nil
}

// relay copies frames until pass refuses one. The first frame is the handshake.
func relay(from, to net.Conn, pass func(xid int32, frame []byte) bool) {
	defer from.Close()
	defer to.Close()
	for first := true; ; first = false {
		frame := make([]byte, wire.FrameHeaderBytes)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
		if _, err := io.ReadFull(from, frame[wire.FrameHeaderBytes:]); err != nil {
			return
		}
		if !first && !pass(int32(binary.BigEndian.Uint32(frame[wire.FrameHeaderBytes:])), frame) {
			return
		}
		if _, err := to.Write(frame); err != nil {
			return
		}
	}
}
