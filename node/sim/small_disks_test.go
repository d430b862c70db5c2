package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

// leaker is a user whose values cannot be compressed. It does one thing at a time: leak, overwrite, or delete its leak.
type leaker struct {
	c        *client
	op       wire.OpCode // 0 for a pause
	inFlight int

	sent             int
	exists           map[int]bool // the znodes whose creation was acknowledged
	written, refused int
}

func (*leaker) begin() {}

func leakPath(i int) string { return fmt.Sprint("/leak-", i) }

func (l *leaker) next() {
	for l.op != 0 && l.c.hasSession && len(l.c.calls) < l.inFlight {
		value := make([]byte, 1000)
		for i := range value {
			value[i] = byte(l.c.w.clientRand.Uint32())
		}
		l.sent++
		i, op := l.sent, l.op
		var body []byte
		switch op {
		case wire.OpCreate:
			body = (&wire.CreateRequest{Path: []byte(leakPath(i)), Data: value, ACL: openACL}).Append(nil)
		case wire.OpSetData:
			body = (&wire.SetDataRequest{Path: []byte(leakPath(1)), Data: value, Version: -1}).Append(nil)
		default:
			body = (&wire.PathVersionRequest{Path: []byte(leakPath(i)), Version: -1}).Append(nil)
			delete(l.exists, i)
		}
		l.c.send(&call{kind: "leak", onReply: func(_ *call, h wire.ReplyHeader, _ *wire.Reader) { l.onReply(op, i, h.Err) }}, op, body)
	}
}

func (l *leaker) onReply(op wire.OpCode, i int, err wire.ErrorCode) {
	switch err {
	case wire.OK:
		l.written++
		if op == wire.OpCreate {
			l.exists[i] = true
		}
	case wire.ErrMarshalling:
		l.refused++
	}
}

// do lets the leaker do one thing until the condition holds.
func (l *leaker) do(t *testing.T, op wire.OpCode, what string, until func() bool) {
	t.Helper()
	w := l.c.w
	l.op, l.written, l.refused = op, 0, 0
	for end := w.sched.now + 60_000_000; w.err == nil && !until(); w.run(20_000) {
		if w.sched.now > end {
			w.fail("waited in vain for %s; %d writes succeeded, and %d were refused", what, l.written, l.refused)
		}
	}
	l.op = 0
	w.run(500_000)
	report(t, Result{Err: w.err, Trace: w.lines})
}

// newSmallDisks returns a cluster with a server on a disk of each size, in KiB, and with one client.
func newSmallDisks(seed uint64, sizes ...int64) (*World, *leaker) {
	w := newWorld(seed, Options{})
	p := &w.params
	p.servers, p.spares, p.clients, p.migrates, p.editsTables, p.oldServers = len(sizes), 0, 0, false, false, 0
	p.snapshotEvery, p.counterLimit, p.thinkUs, p.burst, p.pipeline, p.readUs = 1<<20, 1<<31, 5_000, 1, 50, 0
	p.smallDisks = smallDisks{watched: true}
	w.build()
	for i, s := range w.servers {
		s.fs.SetCapacity(sizes[i] << 10)
	}
	w.run(5_000_000)
	l := &leaker{c: w.newConnectingClient(0, clientAddress), inFlight: 1 + int(seed%8), exists: map[int]bool{}}
	l.c.user, l.c.candidates, l.c.timeoutMs = l, w.servers, 18_000
	w.others = append(w.others, l.c)
	return w, l
}

// finishLeak checks that the cluster recovers, and has every acknowledged znode.
func (l *leaker) finishLeak(t *testing.T) {
	t.Helper()
	w := l.c.w
	require.True(t, w.awaitServing(w.servers, w.diskRand), w.err)
	w.run(3_000_000)
	for _, s := range w.servers {
		for i := range l.exists {
			_, exists := s.state.Current().Tree.EphemeralOwner(leakPath(i))
			require.True(t, exists, "server %d lacks %s", s.id, leakPath(i))
		}
	}
	w.finish()
	report(t, Result{Err: w.err, Trace: w.lines})
}

func TestALeakIntoSmallDisksIsRefused(t *testing.T) {
	longtests.Mark(t)
	for seed, sizes := range [][]int64{{300}, {300, 300, 300}, {300, 300, 3000}, {300, 300, 300, 300, 300}} {
		t.Run(fmt.Sprint(sizes), func(t *testing.T) {
			t.Parallel()
			w, l := newSmallDisks(uint64(2*seed+1), sizes...)
			l.do(t, wire.OpCreate, "a refusal", func() bool { return l.refused > 20 })
			leaked := l.sent
			require.InDelta(t, 110, len(l.exists), 20, "two fifths of a disk are about 110 znodes")

			l.do(t, wire.OpSetData, "overwrites", func() bool { return l.written > 600 })
			require.Zero(t, l.refused)
			require.Positive(t, w.removals)

			l.sent = 0
			l.do(t, wire.OpDelete, "the deletions", func() bool { return l.sent >= leaked })
			l.do(t, wire.OpCreate, "new growth", func() bool { return l.written > 50 })
			require.Zero(t, l.refused)
			require.Zero(t, w.crashed)
			l.finishLeak(t)
		})
	}
}

func TestOneSmallDiskLimitsNobody(t *testing.T) {
	w, l := newSmallDisks(1, 3000, 3000, 100)
	l.do(t, wire.OpCreate, "growth", func() bool { return l.written > 200 })
	require.Zero(t, l.refused)
	w.servers[2].fs.SetCapacity(3000 << 10)
	l.finishLeak(t)
}

// TestPowerCutAtEachStepOfARemoval: the server is alone, so no peer can replace what it loses.
func TestPowerCutAtEachStepOfARemoval(t *testing.T) {
	longtests.Mark(t)
	const stepsMax = 20 // a snapshot and eight segments, each with a sync of its directory
	for step := 1; step <= stepsMax; step++ {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			t.Parallel()
			w, l := newSmallDisks(uint64(step), 250)
			l.do(t, wire.OpCreate, "a refusal", func() bool { return l.refused > 0 })
			w.faulty = true
			w.servers[0].removalCut = powerCut{armed: true, after: step, r: w.diskRand}
			l.do(t, wire.OpSetData, "the power cut", func() bool { return w.crashed > 0 })
			w.faulty = false
			l.do(t, wire.OpSetData, "writes after the start", func() bool { return l.written > 150 })
			l.finishLeak(t)
		})
	}
}

// TestAFullDiskKeepsTheLastGoodSnapshot: the newest snapshot rots, and the disk fills before a scrub has noticed.
func TestAFullDiskKeepsTheLastGoodSnapshot(t *testing.T) {
	w, l := newSmallDisks(1, 400)
	s := w.servers[0]
	l.do(t, wire.OpCreate, "a tree", func() bool { return l.written > 20 })
	l.do(t, wire.OpSetData, "two snapshots", func() bool { return s.newerSnapshots(0) == 2 })
	l.op = wire.OpSetData
	for scrubs := s.engine.Counters.Scrubs.Load(); scrubs == s.engine.Counters.Scrubs.Load() || s.writesSnapshot(); {
		w.run(1_000)
	}
	require.Equal(t, 2, s.newerSnapshots(0))
	w.faulty = true
	w.flip(s, s.disk.NewestSnapshotFile(), 560)
	s.fs.SetCapacity(s.fs.Used())
	l.do(t, wire.OpSetData, "a full disk", s.engine.WaitsForSpace)
	w.crash(s, w.diskRand)
	s.fs.SetCapacity(1 << 30)
	w.faulty = false
	l.finishLeak(t)
	require.Zero(t, s.incarnation, "the server needed a new data directory")
}
