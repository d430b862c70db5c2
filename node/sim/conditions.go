package sim

import (
	"bytes"
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/zab"
)

// conditions are the permanent properties of a cluster's environment: distance, low bandwidth and slow disks. Unlike faults
// they never end. The zero value is a cluster in one rack.
type conditions struct {
	oneWayUs map[direction]int64
	mbit     map[direction]int64 // the bandwidth in Mbit/s; 0 means no limit
	fsyncUs  []int64             // how long an fsync takes at most, for each server
}

const (
	roundTripUsMax = 500_000
	fsyncUsMax     = 1_000_000
	mbitMin        = 8
)

// chooseConditions chooses the run's limits for latency, bandwidth and fsync time. Within these limits, it then chooses
// a value for each pair of servers and for each disk.
func (w *World) chooseConditions(r *rand.Rand) {
	roundTrip := []int64{2_000, 30_000, 200_000, roundTripUsMax}[r.IntN(4)]
	sync := []int64{0, 0, 50_000, fsyncUsMax}[r.IntN(4)]
	mbit := []int64{0, mbitMin, mbitMin, 100}[r.IntN(4)]
	uniform := r.IntN(2) == 0
	upTo := func(limit int64) int64 {
		if uniform {
			return limit
		}
		return r.Int64N(limit + 1)
	}
	c := conditions{oneWayUs: make(map[direction]int64), mbit: make(map[direction]int64)}
	for i, a := range w.servers {
		c.fsyncUs = append(c.fsyncUs, upTo(sync))
		for _, b := range w.servers[:i] {
			oneWay, bandwidth := upTo(roundTrip)/2, mbit*(4-upTo(3))
			for _, d := range []direction{{a.id, b.id}, {b.id, a.id}} {
				c.oneWayUs[d], c.mbit[d] = oneWay, bandwidth
			}
		}
	}
	w.conditions = c
	w.trace("round trips up to %d ms, at least %d Mbit/s, syncs up to %d ms, alike: %t", roundTrip/1000, mbit, sync/1000, uniform)
}

// fsyncDelay returns how many microseconds a permanently slow disk adds to one step of the log writer.
func (s *server) fsyncDelay() int64 {
	if limit := s.w.conditions.fsyncUs; limit != nil {
		return limit[s.id-1] - s.w.diskRand.Int64N(limit[s.id-1]/2+1)
	}
	return 0
}

// Real megabytes would make runs slow, so the network treats some messages as larger than they are. A value that contains
// largeMark counts as 1 MB, and eight of them fill a leader's window, as in a real server.
const (
	largeMark     = "a value of 1 MB"
	largeBytes    = 4000
	largeWeight   = 1 << 20
	largeWindow   = 8 * largeBytes
	snapshotScale = 500 // each byte of a snapshot counts as this many
)

// simulatedSize returns how many bytes a message counts as.
func simulatedSize(m *zab.Message) int64 {
	sizeOf := func(b []byte) int { return len(b) + largeWeight*bytes.Count(b, []byte(largeMark)) }
	n := sizeOf(m.Payload)
	for _, run := range m.Runs {
		n += sizeOf(run)
	}
	return int64(n)
}

// arrivingEveryUs is how often a transport reports the bytes of an incomplete message.
const arrivingEveryUs = 100_000

// reserveBandwidth sends size bytes on a link, and returns when the last one has left. Nothing overtakes them, not even a ping.
func (n *network) reserveBandwidth(from *server, l *simLink, size int64) int64 {
	to, run, _ := l.other(from)
	d, now := direction{from.id, to.id}, n.w.sched.now
	mbit := n.w.conditions.mbit[d]
	if mbit == 0 {
		return now
	}
	busy := &l.busyToA
	if to == l.b {
		busy = &l.busyToB
	}
	start := max(now, *busy)
	*busy = start + size*8/mbit
	for at := start + arrivingEveryUs; at < *busy; at += arrivingEveryUs {
		n.w.sched.after(at-now+n.w.conditions.oneWayUs[d], func() {
			if to.up && to.run == run && !l.closed && !l.blackholed {
				to.engine.OnMessages(l.id, []*zab.Message{{Kind: zab.Arriving}})
			}
		})
	}
	return *busy
}

// roundTripUs returns the longest round trip between two servers.
func (c *conditions) roundTripUs() (longest int64) {
	for _, oneWay := range c.oneWayUs {
		longest = max(longest, 2*oneWay)
	}
	return longest
}

// tooSlowFor reports whether a session with this timeout may lose its connection without a fault. That is the case if
// the timeout is shorter than fifteen round trips. On a link with low bandwidth, each round trip includes the time to
// transmit one large value, because the reports that keep the session alive wait behind such values.
func (c *conditions) tooSlowFor(timeoutUs int64) bool {
	delay := c.roundTripUs()
	for _, mbit := range c.mbit {
		if mbit > 0 {
			delay = max(delay, c.roundTripUs()+largeWeight*8/mbit)
		}
	}
	return 15*delay > timeoutUs
}
