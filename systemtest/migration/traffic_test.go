package migration

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// longRequest is the limit for requests to the ensembles of TestCopies. It is higher than that of the new clusters.
const longRequest = 4 << 20

// traffic sends a ZooKeeper ensemble everything that clients can send.
type traffic struct {
	t       *testing.T
	random  *rand.Rand
	old     []*compatibility.Server
	session *client.Client

	created  int
	leaves   []string    // persistent znodes without children, from earlier multis
	failedAt map[int]int // the number of multis that failed at each step, beginning with 1; 0 if none failed
	sessions int
}

// longSessionTimeout is for sessions that exist until the end of a test, even without servers in between.
const longSessionTimeout = 5 * time.Minute

func newTraffic(t *testing.T, r *rand.Rand, old []*compatibility.Server) *traffic {
	t.Helper()
	w := &traffic{t: t, random: r, old: old, failedAt: make(map[int]int),
		session: dial(t, client.Options{Servers: addresses(old), SessionTimeout: longSessionTimeout,
			FrameBytesMax: longRequest})}
	for _, path := range []string{"/multi", "/multi/always", "/sessions"} {
		_, err := w.session.Create(t.Context(), path, nil, client.CreateOptions{})
		require.NoError(t, err)
	}
	return w
}

// multis sends n multis. A third of them fail, at any step.
func (w *traffic) multis(n int) {
	w.t.Helper()
	for done := 0; done < n; {
		steps, failing := 1+w.random.IntN(7), 0
		if w.random.IntN(3) == 0 {
			failing = 1 + w.random.IntN(steps)
		}
		var ops client.Ops
		var stack []string // what this multi creates
		leaves := slices.Clone(w.leaves)
		for i := range steps {
			if i+1 == failing {
				w.addFailing(&ops)
			} else {
				stack, leaves = w.add(&ops, stack, leaves)
			}
		}
		results, err := w.session.Multi(w.t.Context(), &ops)
		if errors.Is(err, client.ErrConnectionLoss) { // the server has left the ensemble
			w.leaves = nil // they may have changed
			continue
		}
		at := 1 + slices.IndexFunc(results, func(r client.Result) bool {
			return r.Err != nil && !errors.Is(r.Err, wire.ErrRuntimeInconsistency)
		})
		if at != failing || (err != nil) != (failing != 0) {
			w.t.Fatalf("a multi of %d steps failed at step %d (%v), want %d", steps, at, err, failing)
		}
		done++
		if w.failedAt[failing]++; failing == 0 {
			w.leaves = leaves
		}
	}
}

var createModes = []client.CreateMode{client.ModePersistent, client.ModePersistent, client.ModeEphemeral,
	client.ModePersistentSequential, client.ModeEphemeralSequential, client.ModeContainer, client.ModeTTL}

func randomMode(r *rand.Rand) client.CreateOptions {
	o := client.CreateOptions{Mode: createModes[r.IntN(len(createModes))]}
	if o.Mode == client.ModeTTL {
		o.TTL = []time.Duration{time.Millisecond, time.Hour}[r.IntN(2)]
	}
	return o
}

// add adds a step that succeeds.
func (w *traffic) add(ops *client.Ops, stack, leaves []string) (newStack, newLeaves []string) {
	data := []byte(strings.Repeat("x", w.random.IntN(100)))
	last := "" // the newest, if it has no children
	if n := len(stack); n > 0 && slices.Contains(leaves, stack[n-1]) {
		last = stack[n-1]
	}
	switch kind := w.random.IntN(10); {
	case kind < 2 && last != "":
		ops.Delete(last, client.AnyVersion)
		return stack[:len(stack)-1], slices.DeleteFunc(leaves, func(s string) bool { return s == last })
	case kind < 3 && len(leaves) > 0 && len(stack) == 0:
		i := w.random.IntN(len(leaves))
		ops.Delete(leaves[i], client.AnyVersion)
		return stack, slices.Delete(leaves, i, i+1)
	case kind < 4 && len(leaves) > 0:
		ops.Set(leaves[w.random.IntN(len(leaves))], data, client.AnyVersion)
	case kind < 5:
		ops.Set("/multi", data, client.AnyVersion)
	case kind < 6:
		ops.Check("/multi", client.AnyVersion)
	default:
		w.created++
		o, path := randomMode(w.random), fmt.Sprintf("/multi/%d", w.created)
		if w.random.IntN(3) == 0 && last != "" {
			path = fmt.Sprintf("%s/%d", last, w.created)
			leaves = slices.DeleteFunc(leaves, func(s string) bool { return s == last })
		}
		ops.Create(path, data, o)
		if o.Mode == client.ModePersistent {
			stack, leaves = append(stack, path), append(leaves, path)
		}
	}
	return stack, leaves
}

// addFailing adds a step that fails.
func (w *traffic) addFailing(ops *client.Ops) {
	switch w.random.IntN(9) {
	case 0:
		ops.Create("/multi", nil, client.CreateOptions{})
	case 1:
		ops.Create("/absent/x", nil, randomMode(w.random))
	case 2:
		ops.Create("/multi/x", nil, client.CreateOptions{ACL: []client.ACL{}})
	case 3:
		ops.Delete("/absent", client.AnyVersion)
	case 4:
		ops.Delete("/multi", client.AnyVersion)
	case 5:
		ops.Delete("/multi/always", 77)
	case 6:
		ops.Set("/absent", nil, client.AnyVersion)
	case 7:
		ops.Set("/multi/always", nil, 77)
	case 8:
		ops.Check("/multi/always", 77)
	}
}

// endSessions lets sessions end while their requests are on the way: some are closed, and others expire.
func (w *traffic) endSessions(n int) {
	w.t.Helper()
	for range n {
		w.sessions++
		var conn atomic.Pointer[net.Conn]
		disconnected := false
		session, err := client.Dial(w.t.Context(), client.Options{Servers: addresses(w.old), SessionTimeout: time.Second,
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := client.DefaultDialer(ctx, network, address)
				if disconnected || err != nil {
					return nil, errors.Join(err, net.ErrClosed)
				}
				conn.Store(&c)
				return c, nil
			}})
		require.NoError(w.t, err)
		parent := fmt.Sprintf("/sessions/%d", w.sessions)
		_, err = w.session.Create(w.t.Context(), parent, nil, client.CreateOptions{})
		require.NoError(w.t, err)
		ctx, cancel := context.WithCancel(w.t.Context())
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() {
				o := client.CreateOptions{Mode: client.ModeEphemeral}
				_, _ = session.Create(ctx, fmt.Sprintf("%s/%d", parent, i), nil, o)
				_, _ = session.Multi(ctx, new(client.Ops).Create(parent+"/in-multi", nil, o).Check(parent, int32(i%2)))
				_ = session.Delete(ctx, fmt.Sprintf("%s/%d", parent, i), client.AnyVersion)
			})
		}
		if w.random.IntN(2) == 0 {
			_ = session.Close(ctx)
		} else {
			disconnected = true
			_ = (*conn.Load()).Close()
		}
		cancel()
		all.Wait()
		_ = session.Close(ctx) // only ends the client
	}
	processes.Eventually(w.t, "the ephemeral znodes of ended sessions are deleted", func() bool {
		for i := range w.sessions {
			if names, err := w.session.Children(w.t.Context(), fmt.Sprintf("/sessions/%d", i+1)); err != nil || len(names) > 0 {
				return false
			}
		}
		return true
	})
}

// reconfigure removes a follower from the ensemble, and adds it again.
func (w *traffic) reconfigure() {
	w.t.Helper()
	text, _, err := w.session.GetConfig(w.t.Context())
	members, parseErr := wire.ParseEnsemble(string(text))
	err = errors.Join(err, parseErr)
	require.NoError(w.t, err)
	for i, s := range w.old {
		m := members[i]
		if processes.Status(s.Address, "Mode") != "follower" || m.Addresses()[0].Anywhere() {
			continue
		}
		change := func(what string, c client.Reconfig) {
			c.IfConfig = client.AnyConfig
			processes.Eventually(w.t, what, func() bool {
				_, _, err := w.session.Reconfig(w.t.Context(), c)
				return err == nil
			})
		}
		change("a member is removed", client.Reconfig{Leaving: []string{fmt.Sprint(m.Number)}})
		w.multis(5)
		change("the member is added again", client.Reconfig{Joining: []string{m.Line()}})
		return
	}
}
