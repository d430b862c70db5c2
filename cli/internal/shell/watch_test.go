package shell

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

// flakyNetwork is the network between watch and the server. The test can cut it.
type flakyNetwork struct {
	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

func (g *flakyNetwork) dial(ctx context.Context, network, address string) (net.Conn, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cut {
		return nil, syscall.ECONNREFUSED
	}
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		g.conns = append(g.conns, c)
	}
	return c, err
}

func (g *flakyNetwork) hasConnections() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.conns) > 0
}

func (g *flakyNetwork) setCut(cut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cut = cut
	for _, c := range g.conns {
		_ = c.Close()
	}
	g.conns = nil
}

// writer changes a few nodes at random.
type writer struct {
	t      *testing.T
	addr   string
	c      *client.Client
	random *rand.Rand
	done   int
}

func (w *writer) dial() {
	w.t.Helper()
	c, err := client.Dial(w.t.Context(), client.Options{Servers: []string{w.addr}, Dialer: new(net.Dialer).DialContext})
	require.NoError(w.t, err)
	w.c = c
}

func (w *writer) steps(n int) {
	w.t.Helper()
	for range n {
		w.done++
		w.step(w.done)
	}
}

// compare checks that the changes which watch has shown add up to the real tree.
func (w *writer) compare(when string, nodes map[string]state) {
	w.t.Helper()
	for i := range 4 {
		path := fmt.Sprintf("/w/%d", i)
		data, stat, err := w.c.Get(w.t.Context(), path)
		got, exists := nodes[path]
		if exists != (err == nil) || exists && (got.version != stat.Version || got.data != string(data)) {
			w.t.Errorf("%s: %s was shown as %v, %v; it is %q, version %d, %v", when, path, exists, got, data, stat.Version, err)
		}
	}
}

func (w *writer) step(i int) {
	path := fmt.Sprintf("/w/%d", w.random.IntN(4))
	_, err := w.c.Set(w.t.Context(), path, fmt.Appendf(nil, "%d", i), client.AnyVersion)
	switch {
	case errors.Is(err, client.ErrNoNode):
		_, err = w.c.Create(w.t.Context(), path, fmt.Appendf(nil, "%d", i), client.CreateOptions{})
	case err == nil && w.random.IntN(6) == 0:
		err = w.c.Delete(w.t.Context(), path, client.AnyVersion)
	}
	require.NoError(w.t, err)
}

// state is the state of a node according to watch.
type state struct {
	version int32
	data    any
}

// TestWatchLosesAndRepeatsNothing: the changes that watch shows add up to the real tree, through lost
// connections and an expired session.
func TestWatchLosesAndRepeatsNothing(t *testing.T) {
	before := client.DefaultDialer
	defer func() { client.DefaultDialer = before }()
	for seed := range uint64(3) {
		network := &flakyNetwork{}
		client.DefaultDialer = network.dial
		s, addr := newServer(t)
		w := &writer{t: t, addr: addr, random: rand.New(rand.NewPCG(seed, 1))}
		w.dial()
		_, err := w.c.Create(t.Context(), "/w", nil, client.CreateOptions{})
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		shown, ended := startWatch(ctx, t, addr)
		nodes, lastZxids := map[string]state{}, map[string]int64{}
		replay(t, shown, nodes, lastZxids, "/w")
		for round := range 12 {
			w.steps(8)
			if round%3 > 0 { // changes without events, then changes that resync and events both see
				network.setCut(true)
				w.steps(8)
				if round == 7 {
					s.Expire()
					w.dial()
				}
				network.setCut(false)
				for !network.hasConnections() {
					w.steps(1)
				}
			}
			w.steps(30)
			mark := fmt.Sprintf("/w/mark%d", round)
			_, err := w.c.Create(t.Context(), mark, nil, client.CreateOptions{})
			require.NoError(t, err)
			replay(t, shown, nodes, lastZxids, mark)
			w.compare(fmt.Sprintf("seed %d, round %d", seed, round), nodes)
		}
		cancel()
		go func() { _, _ = io.Copy(io.Discard, shown) }() // so that watch is not stuck in a write
		assert.NoError(t, <-ended)
		_ = w.c.Close(t.Context())
	}
}

// TestWatchShowsEveryDeletion: while the connection is lost, a node is deleted. It is created again
// before resync lists it, and deleted before resync can read it.
func TestWatchShowsEveryDeletion(t *testing.T) {
	before := client.DefaultDialer
	defer func() { client.DefaultDialer = before }()
	network := &flakyNetwork{}
	client.DefaultDialer = network.dial
	s, addr := newServer(t)
	w := &writer{t: t, addr: addr}
	w.dial()
	create := func(path string) {
		_, err := w.c.Create(t.Context(), path, nil, client.CreateOptions{})
		assert.NoError(t, err)
	}
	remove := func(path string) {
		assert.NoError(t, w.c.Delete(t.Context(), path, client.AnyVersion))
	}
	create("/w")
	create("/w/0")
	ctx, cancel := context.WithCancel(t.Context())
	shown, ended := startWatch(ctx, t, addr)
	nodes, lastZxids := map[string]state{}, map[string]int64{}
	replay(t, shown, nodes, lastZxids, "/w/0")

	network.setCut(true)
	remove("/w/0")
	var list, read sync.Once
	s.Decide(func(r clienttest.Request) clienttest.Action {
		switch {
		case r.Op == wire.OpGetChildren2 && r.Path == "/w":
			list.Do(func() { create("/w/0") })
		case r.Op == wire.OpGetData && r.Path == "/w/0":
			read.Do(func() {
				remove("/w/0")
				create("/w/mark")
			})
		}
		return clienttest.Answer
	})
	network.setCut(false)
	replay(t, shown, nodes, lastZxids, "/w/mark")
	w.compare("after the connection was lost", nodes)
	cancel()
	assert.NoError(t, <-ended)
}

func startWatch(ctx context.Context, t *testing.T, addr string) (*bufio.Reader, chan error) {
	shown, out := io.Pipe()
	sh := newShell(&cluster.Environment{Stdout: out, Stderr: io.Discard, Cluster: &cluster.Flags{}})
	sh.timeout, sh.sessionTimeout, sh.format, sh.bare = 10*time.Second, 10*time.Second, console.JSON, true
	var err error
	sh.cluster, err = sh.flags.Find(addr)
	require.NoError(t, err)
	require.NoError(t, sh.connect(ctx))
	ended := make(chan error, 1)
	go func() {
		defer sh.disconnect()
		c := commandNamed("watch")
		in, err := c.parse([]string{"-r", "-i", "/w"})
		if err == nil {
			_, err = c.run(ctx, sh, in)
		}
		ended <- err
	}()
	return bufio.NewReader(shown), ended
}

// replay applies the changes that watch shows, up to the creation of the node last. It checks that each
// change of a node is shown once, in the order of the zxids.
func replay(t *testing.T, shown *bufio.Reader, nodes map[string]state, lastZxids map[string]int64, last string) {
	t.Helper()
	for {
		line, err := shown.ReadBytes('\n')
		var c change
		if err == nil {
			err = json.Unmarshal(line, &c)
		}
		require.NoError(t, err)
		was, exists := nodes[c.Path]
		if zxid, err := strconv.ParseInt(c.Zxid, 0, 64); err == nil {
			if zxid <= lastZxids[c.Path] {
				t.Errorf("shown after 0x%x: %s", lastZxids[c.Path], line)
			}
			lastZxids[c.Path] = zxid
		}
		switch c.Change {
		case "deleted":
			if !exists {
				t.Errorf("%s is deleted twice", c.Path)
			}
			delete(nodes, c.Path)
		case "created":
			if exists {
				t.Errorf("%s is created twice: %s", c.Path, line)
			}
			nodes[c.Path] = state{data: c.Data}
			if c.Version != nil {
				nodes[c.Path] = state{*c.Version, c.Data}
			}
		default:
			now := state{was.version + 1 + c.Missed, c.Data}
			if !exists || c.Version != nil && *c.Version != now.version {
				t.Errorf("after version %d of %s, which exists: %v: %s", was.version, c.Path, exists, line)
			}
			nodes[c.Path] = now
		}
		if c.Path == last && c.Change == "created" {
			return
		}
	}
}

// TestWatchShowsANodeThatBecomesReadable: the watcher has got no event for the node's creation.
func TestWatchShowsANodeThatBecomesReadable(t *testing.T) {
	for name, test := range map[string]struct {
		eventZxid int64
		now       value
		want      []string
	}{
		"it exists":             {7, value{stat: client.Stat{Czxid: 5, Mzxid: 7}}, []string{"changed", "deleted"}},
		"events have no zxid":   {-1, value{stat: client.Stat{Czxid: 5, Mzxid: 7}}, []string{"changed", "deleted"}},
		"it was deleted":        {7, value{err: client.ErrNoNode}, nil},
		"another has its place": {7, value{stat: client.Stat{Czxid: 9, Mzxid: 9}}, nil},
	} {
		var shown []string
		w := &watcher{nodes: map[string]nodeState{}, report: func(c change) error {
			shown = append(shown, c.Change)
			return nil
		}}
		values := &readAhead{planned: []string{"/a"}, values: map[string]value{"/a": test.now}}
		for _, e := range []client.Event{
			{Type: client.EventDataChanged, Path: "/a", Zxid: test.eventZxid},
			{Type: client.EventDeleted, Path: "/a", Zxid: 8},
		} {
			require.NoError(t, w.event(t.Context(), e, values), name)
		}
		assert.Equal(t, test.want, shown, name)
	}
}
