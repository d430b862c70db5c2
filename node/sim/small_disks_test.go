package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

// leaker is a user whose values cannot be compressed. It does one thing at a time: leak, overwrite, or delete its leak.
type leaker struct {
	c          *client
	op         wire.OpCode // 0 for a pause
	inFlight   int
	valueBytes int
	pauseUs    int64 // the least time between two requests

	nextAt           int64
	sent             int
	exists           map[int]bool // the znodes whose creation was acknowledged
	written, refused int
}

func (*leaker) begin() {}

func leakPath(i int) string { return fmt.Sprint("/leak-", i) }

func (l *leaker) next() {
	for l.op != 0 && l.c.hasSession && len(l.c.calls) < l.inFlight && l.c.w.sched.now >= l.nextAt {
		l.nextAt = l.c.w.sched.now + l.pauseUs
		value := make([]byte, l.valueBytes)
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
	p.servers, p.spares, p.clients, p.migrates, p.editsTables = len(sizes), 0, 0, false, false
	p.snapshotEvery, p.counterLimit, p.thinkUs, p.burst, p.pipeline, p.readUs = 1<<20, 1<<31, 5_000, 1, 50, 0
	p.smallDisks = smallDisks{watched: true}
	w.build()
	for i, s := range w.servers {
		s.fs.SetCapacity(sizes[i] << 10)
	}
	w.run(5_000_000)
	l := &leaker{
		c:          w.newConnectingClient(0, clientAddress),
		inFlight:   1 + int(seed%8),
		valueBytes: 1000,
		exists:     map[int]bool{},
	}
	l.c.user, l.c.candidates, l.c.timeoutMs = l, w.servers, 18_000
	w.others = append(w.others, l.c)
	return w, l
}

// finishLeak checks that the cluster recovers, and has every acknowledged znode.
func (l *leaker) finishLeak(t *testing.T) {
	t.Helper()
	w := l.c.w
	require.True(t, w.repairUntilServing(w.servers, w.diskRand), w.err)
	w.run(3_000_000)
	for _, s := range w.servers {
		for i := range l.exists {
			_, exists := s.state.Current().Tree.EphemeralOwner(leakPath(i))
			require.True(t, exists, "server %d lacks %s", s.id, leakPath(i))
		}
	}
	w.endFaultsAndCheckRecovery()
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
	l.do(t, wire.OpSetData, "two snapshots", func() bool { return s.countSnapshotsAfter(0) == 2 })
	l.op = wire.OpSetData
	for scrubs := s.engine.Counters.Scrubs.Load(); scrubs == s.engine.Counters.Scrubs.Load() || s.writesSnapshot(); {
		w.run(1_000)
	}
	require.Equal(t, 2, s.countSnapshotsAfter(0))
	w.faulty = true
	w.flipBit(s, s.disk.NewestSnapshotFile(), 560)
	s.fs.SetCapacity(s.fs.UsedBytes())
	l.do(t, wire.OpSetData, "a full disk", s.engine.WaitsForDiskSpace)
	w.crashAndRestart(s, w.diskRand)
	s.fs.SetCapacity(1 << 30)
	w.faulty = false
	l.finishLeak(t)
	require.Zero(t, s.incarnation, "the server needed a new data directory")
}

// TestSlowRemovalsKeepTheLeader: each reading of the snapshot that stays takes a little over two seconds, as with a large tree on a
// slow disk. Measured in segments, the writes are about as fast as 7 MiB/s with the default settings.
func TestSlowRemovalsKeepTheLeader(t *testing.T) {
	w, l := newSmallDisks(1, 300, 310, 320) // so that their removals do not coincide
	l.do(t, wire.OpCreate, "a large tree", func() bool { return l.written > 90 })
	l.valueBytes, l.pauseUs = 80, 150_000
	l.do(t, wire.OpSetData, "the end of the flood", func() bool { return l.written > 100 })

	w.params.smallDisks.verifyUs = 2_250_000
	epoch := w.leader().state.Applied().Epoch()
	for enough := w.removals + 14; w.removals < enough; {
		l.do(t, wire.OpSetData, "overwrites", func() bool {
			for _, s := range w.servers {
				require.Zero(t, s.engine.DiskStuckFor(), "the log of server %d stands still", s.id)
			}
			return l.written > 100
		})
		require.Less(t, w.sched.now, int64(3600_000_000), "there are too few removals")
	}
	require.Equal(t, epoch, w.leader().state.Applied().Epoch(), "the leader has changed")
	l.finishLeak(t)
}

// TestAFloodDuringARemovalLeavesSpaceForTheSnapshot: the log goes on while a snapshot waits for a removal. In that time, the tree
// grows to its limit, and the tree of a follower gets ahead of its log.
func TestAFloodDuringARemovalLeavesSpaceForTheSnapshot(t *testing.T) {
	longtests.Mark(t)
	for _, size := range []int64{500, 700, 800} {
		for _, seed := range []uint64{3, 4, 7} {
			t.Run(fmt.Sprint(size, seed), func(t *testing.T) {
				t.Parallel()
				w, l := newSmallDisks(seed, size, size, size)
				w.params.smallDisks.verifyUs = 2_000_000
				l.do(t, wire.OpCreate, "a refusal", func() bool { return l.refused > 0 })
				for range 4 {
					l.do(t, wire.OpSetData, "overwrites", func() bool { return l.written > int(size/3) })
				}
				l.finishLeak(t)
			})
		}
	}
}

// TestAStalledReaderGivesUpARemovedSnapshot: a reader has opened the newest snapshot at the disk's limit, and then reads nothing.
func TestAStalledReaderGivesUpARemovedSnapshot(t *testing.T) {
	for name, open := range map[string]func(*testing.T, *server){
		"a transfer": func(t *testing.T, s *server) {
			_, _, err := s.disk.OpenNewestSnapshot()
			require.NoError(t, err)
		},
		"a scrub": func(t *testing.T, s *server) {
			_, done := s.disk.ScrubSnapshot(s.disk.NewestSnapshotIfIntact()).Step()
			require.False(t, done)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, l := newSmallDisks(1, 300)
			l.do(t, wire.OpCreate, "a refusal", func() bool { return l.refused > 0 })
			l.do(t, wire.OpSetData, "a snapshot of the whole tree", func() bool { return l.written > 100 })
			open(t, w.servers[0])
			l.do(t, wire.OpSetData, "overwrites", func() bool { return l.written > 400 })
			require.NoError(t, w.servers[0].disk.Damage().Err)
			l.finishLeak(t)
		})
	}
}

// fillWithLog lets another program hold the space of the next snapshot during a flood, so that the log takes it afterwards.
func (l *leaker) fillWithLog(t *testing.T, s *server) {
	t.Helper()
	l.do(t, wire.OpCreate, "a refusal", func() bool { return l.refused > 0 })
	l.do(t, wire.OpSetData, "a snapshot of the whole tree", func() bool { return l.written > 100 })
	foreign, err := s.fs.Open(s.disk.NewestSnapshotFile())
	require.NoError(t, err)
	isFull := func() bool { return s.engine.WaitsForDiskSpace() && s.engine.DiskStuckFor() > 5*time.Second }
	l.do(t, wire.OpSetData, "a full disk", isFull)
	require.NoError(t, foreign.Close())
	l.do(t, wire.OpSetData, "a disk that is full of log", func() bool { return l.written > 0 && isFull() })
}

// TestALargerDiskCuresOneThatIsFullOfLog follows the manual's way out. A move to another disk includes a restart.
func TestALargerDiskCuresOneThatIsFullOfLog(t *testing.T) {
	for name, restarts := range map[string]bool{"enlarged": false, "moved": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, l := newSmallDisks(1, 300)
			s := w.servers[0]
			l.fillWithLog(t, s)
			if restarts {
				w.crashAndRestart(s, w.diskRand)
			}
			s.fs.SetCapacity(2 * s.fs.Capacity())
			require.True(t, w.repairUntilServing(w.servers, w.diskRand), w.err)
			l.do(t, wire.OpSetData, "writes on the larger disk", func() bool { return l.written > 900 })
			require.Zero(t, s.incarnation, "the server needed a new data directory")
			l.finishLeak(t)
		})
	}
}

// TestAFailedSnapshotIsRepeatedOnceSpaceIsFreed: the snapshot has failed so often that its next attempt would be a minute away.
// The disk then grows by just enough for it, which the flood would use up within that minute.
func TestAFailedSnapshotIsRepeatedOnceSpaceIsFreed(t *testing.T) {
	w, l := newSmallDisks(1, 300)
	s := w.servers[0]
	l.fillWithLog(t, s)
	w.run(70_000_000)
	s.fs.SetCapacity(450 << 10)
	l.do(t, wire.OpSetData, "writes on the larger disk", func() bool { return l.written > 300 })
	l.finishLeak(t)
}
