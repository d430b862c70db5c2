package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A client that reads promptly and asks for little gets each answer within a third of its session's timeout, whatever other
// clients do (rule no-waiting-for-others). Sizes are an eighth of a real server's.

var crowdSeeds = flag.Int("crowd-seeds", 2, "how many seeds to run with each crowd")

const (
	crowdLongBytes  = 4 << 10
	crowdUnreadMax  = 5 << 20
	crowdLargeBytes = 110 << 10 // of the znodes that crowds read
	crowdRunUs      = 5_000_000
)

// crowds start clients that keep server s busy.
var crowds = map[string]func(t *testing.T, w *World, s *server, r *rand.Rand){
	"slow readers":          startSlowReaders,
	"one slow reader":       startOneSlowReader,
	"slow pipelines":        startSlowPipelines,
	"a herd":                startHerd,
	"replays":               startReplays,
	"a flood":               startFlood,
	"a change of distances": startChangeOfDistances,
}

func TestHealthyClientNeverWaitsForOthers(t *testing.T) {
	longtests.Mark(t)
	for name, start := range crowds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(*crowdSeeds) {
				w := crowdedCluster(t, seed+1)
				r := w.randomStream(71)
				s := w.servers[r.IntN(len(w.servers))]
				healthy := w.startHealthyClient(s)
				start(t, w, s, r)
				before := healthy.c.answeredCalls
				w.run(crowdRunUs)
				report(t, Result{Err: w.err})
				if healthy.c.answeredCalls < before+10 || healthy.c.unexpectedDisconnects > 0 {
					t.Errorf("seed %d: the healthy client got %d answers, and lost %d connections", w.seed,
						healthy.c.answeredCalls-before, healthy.c.unexpectedDisconnects)
				}
			}
		})
	}
}

// crowdedCluster returns three servers with little memory, and the znodes that the crowds use.
func crowdedCluster(t *testing.T, seed uint64) *World {
	w := busyCluster(t, seed, 3, 18_000, func(p *parameters) {
		p.longBytes, p.stepBytes, p.unreadBytesMax = crowdLongBytes, 8*crowdLongBytes, crowdUnreadMax
		p.requests, p.outstanding, p.windowBytes, p.burst = 8192, 20_000, 1<<20, 1
		p.localSessions, p.replays = false, replays{historyBytes: 1 << 20}
	})
	w.clientsIdle = true
	creator := w.startScripted(w.servers[0], nil)
	w.await(t, "a session", func() bool { return creator.hasSession })
	for path, size := range []int{crowdLargeBytes, crowdLongBytes * 5 / 4, 100, 0} {
		creator.createWith([]string{"/big", "/medium", "/small", "/topic"}[path], make([]byte, size), 0, creator.expectSuccess("create"))
	}
	w.await(t, "the znodes exist", func() bool { return len(creator.calls) == 0 })
	w.run(100_000)
	return w
}

// scripted is a user who calls a function whenever it has all its answers, and ignores events.
type scripted struct {
	c      *client
	script func(*client)
}

func (*scripted) begin() {}

func (u *scripted) next() {
	if len(u.c.calls) == 0 && u.script != nil {
		u.script(u.c)
	}
}

func (*scripted) onWatchEvent(zxid.Zxid, *wire.Reader) {}

// startScripted adds a client of s that never gives up.
func (w *World) startScripted(s *server, script func(*client)) *client {
	c := w.clientOf(s)
	c.timeoutMs, c.waitsForever = 60_000, true
	c.user = &scripted{c, script}
	return c
}

func (c *client) expectSuccess(kind string) *call { return &call{kind: kind, onReply: c.expectOKOr()} }

func (c *client) get(path string) {
	c.send(c.expectSuccess("get"), wire.OpGetData, encodePathWatchRequest(path, false))
}

// getUnshared reads a znode in a way whose reply no other client can share.
func (c *client) getUnshared(path string) {
	body := append(wire.AppendMultiOp(nil, wire.OpGetData), encodePathWatchRequest(path, false)...)
	c.send(c.expectSuccess("multiRead"), wire.OpMultiRead, wire.AppendMultiEnd(body))
}

// healthyClient makes one small request after the other, and fails the run if it waits too long.
type healthyClient struct {
	c *client
	r *rand.Rand
}

func (w *World) startHealthyClient(s *server) *healthyClient {
	h := &healthyClient{r: w.randomStream(72)}
	h.c = w.startScripted(s, h.ask)
	h.c.timeoutMs = sessionTimeoutMs
	h.watch()
	return h
}

func (h *healthyClient) ask(c *client) {
	switch h.r.IntN(6) {
	case 0:
		c.getUnshared("/medium")
	case 1: // the read is queued
		c.set("/medium", strings.Repeat("x", crowdLongBytes*5/4), -1, c.expectSuccess("set"))
		c.get("/medium")
	case 2:
		for range 20 {
			c.get("/small")
		}
	case 3:
		var paths []string
		for i := range 30 {
			paths = append(paths, fmt.Sprint("/missing-", i))
		}
		renewal := wire.SetWatches{RelativeZxid: int64(c.lastZxid), Exist: wire.NewStrings(paths...)}
		c.send(c.expectSuccess("setWatches"), wire.OpSetWatches, renewal.Append(nil))
	case 4:
		for range 40 {
			c.set("/medium", strings.Repeat("y", crowdLongBytes*5/4), -1, c.expectSuccess("set of a burst"))
		}
	}
	c.send(&call{xid: wire.XidPing, kind: "ping"}, wire.OpPing, nil)
}

func (h *healthyClient) watch() {
	c, w := h.c, h.c.w
	if len(c.calls) > 0 && w.sched.now-c.calls[0].sentAt > c.timeoutUs()/3 {
		w.fail("a healthy client has waited for the answer to a %s since %.3f s, because of %q (no-waiting-for-others)",
			c.calls[0].kind, float64(c.calls[0].sentAt)/1e6, c.conn.pause)
	}
	w.sched.after(50_000, h.watch)
}

// readSlowly lets a client read about 40 KB a second.
func (c *client) readSlowly() { c.reading = &reading{bufferBytes: 10_000, us: 500_000} }

func startSlowReaders(_ *testing.T, w *World, s *server, r *rand.Rand) {
	for range 50 + r.IntN(100) {
		w.startScripted(s, func(c *client) { c.getUnshared("/big") }).readSlowly()
	}
}

// startOneSlowReader starts a client whose reads cannot wait, because they stand between two writes.
func startOneSlowReader(_ *testing.T, w *World, s *server, _ *rand.Rand) {
	const znodes = 40
	created := false
	w.startScripted(s, func(c *client) {
		if !created {
			for i := range znodes {
				c.createWith(fmt.Sprint("/copy-", i), make([]byte, crowdLargeBytes), 0, c.expectSuccess("create"))
			}
			created = true
			return
		}
		c.set("/small", "", -1, c.expectSuccess("set"))
		for i := range znodes {
			c.get(fmt.Sprint("/copy-", i))
		}
		c.set("/small", "", -1, c.expectSuccess("set"))
	}).readSlowly()
}

func startSlowPipelines(_ *testing.T, w *World, s *server, r *rand.Rand) {
	for range 150 + r.IntN(100) {
		w.startScripted(s, func(c *client) {
			for range 20 {
				c.get("/medium")
				c.get("/small")
			}
		}).readSlowly()
	}
}

// startHerd starts clients that read the same large znode, which changes now and then.
func startHerd(_ *testing.T, w *World, s *server, r *rand.Rand) {
	for i := range 100 + r.IntN(100) {
		var next int64
		w.startScripted(s, func(c *client) {
			if w.sched.now < next {
				return
			}
			next = (w.sched.now/1_000_000 + 1) * 1_000_000
			if i == 0 {
				c.set("/big", strings.Repeat("z", crowdLargeBytes), -1, c.expectSuccess("set"))
			}
			c.get("/big")
		})
	}
}

// startReplays starts watchers that keep the sender busy, and others that ask for many missed events.
func startReplays(t *testing.T, w *World, s *server, r *rand.Rand) {
	var movers, watchers []*client
	for range 20 + r.IntN(20) {
		movers = append(movers, w.startScripted(s, nil))
	}
	for range 20 {
		watchers = append(watchers, w.startScripted(s, nil))
	}
	writer := w.startScripted(s, nil)
	w.await(t, "the sessions", func() bool { return writer.hasSession })
	w.run(200_000)
	since := s.state.Applied()
	change := (&wire.SetDataRequest{Path: []byte("/topic"), Version: -1}).Append(wire.AppendMultiOp(nil, wire.OpSetData))
	writer.send(writer.expectSuccess("multi"), wire.OpMulti, wire.AppendMultiEnd([]byte(strings.Repeat(string(change), 3000))))
	w.await(t, "the history", func() bool { return len(writer.calls) == 0 })

	for _, c := range watchers {
		c.send(c.expectSuccess("addWatch"), wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte("/topic")}).Append(nil))
	}
	w.params.slowKind = "sender"
	var write func()
	write = func() {
		writer.set("/topic", "", -1, writer.expectSuccess("set"))
		w.sched.after(5_000, write)
	}
	write()
	for _, c := range movers {
		renewal := wire.SetWatches{RelativeZxid: int64(since), Persistent: wire.NewStrings("/topic")}
		c.send(&call{kind: "setWatches2", onReply: func(_ *call, _ wire.ReplyHeader, r *wire.Reader) {
			if string(r.Rest()) != watchreplay.Complete {
				w.fail("client %d gets no replay", c.n)
			}
		}}, wire.OpSetWatches2, watchreplay.Append(renewal.AppendPersistent(nil), int64(since)))
	}
}

// startFlood starts writers on all servers that do not wait for their answers.
func startFlood(_ *testing.T, w *World, _ *server, r *rand.Rand) {
	w.params.applyUs = 500
	for i := range 2 + r.IntN(3) {
		w.startScripted(w.servers[i%len(w.servers)], func(c *client) {
			for range 3000 {
				c.set("/small", strings.Repeat("f", 400), -1, c.expectSuccess("set"))
			}
		})
	}
}

// startChangeOfDistances moves the servers apart, while another client waits for single writes.
func startChangeOfDistances(_ *testing.T, w *World, s *server, r *rand.Rand) {
	w.startScripted(s, func(c *client) { c.set("/small", "", -1, c.expectSuccess("set")) })
	w.run(500_000)
	oneWayUs := 25_000 + r.Int64N(15_000)
	w.conditions.oneWayUs = map[direction]int64{}
	for _, a := range w.servers {
		for _, b := range w.servers {
			w.conditions.oneWayUs[direction{a.id, b.id}] = oneWayUs
		}
	}
}
