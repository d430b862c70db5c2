package compatibility

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// renaming maps the ids (zxids or sessions) of one server one-to-one to those of the other.
type renaming struct{ forward, backward map[int64]int64 }

func newRenaming() renaming {
	return renaming{forward: map[int64]int64{}, backward: map[int64]int64{}}
}

// fits reports whether a may correspond to b.
func (r *renaming) fits(a, b int64) bool {
	mapped, known := r.forward[a]
	mappedBack, knownBack := r.backward[b]
	return !known && !knownBack || known && knownBack && mapped == b && mappedBack == a
}

func (r *renaming) learn(a, b int64) { r.forward[a], r.backward[b] = b, a }

// comparison compares the transcripts of one program on two servers.
type comparison struct {
	zxids, sessions renaming
	times           [2]map[int64]int64 // for ZooKeeper and zabkeeper: the time of each zxid
	lastReply       [2]int64           // for ZooKeeper and zabkeeper: the zxid of the last reply
	allowed         []intendedDifference
	tolerated       map[string]int // how often a difference was intended, by reason
}

// difference is the first point at which two transcripts differ.
type difference struct {
	step      int
	slot      int
	reference string
	ours      string
	why       string
}

// compare returns the first difference that is not intended, or nil. The reference is ZooKeeper's
// transcript.
func compare(program []step, reference, ours [][]observation, allowed []intendedDifference, tolerated map[string]int) *difference {
	c := &comparison{zxids: newRenaming(), sessions: newRenaming(),
		times: [2]map[int64]int64{{}, {}}, allowed: allowed, tolerated: tolerated}
	for i := range program {
		if i >= len(reference) || i >= len(ours) {
			return &difference{step: min(len(reference), len(ours)), why: "a server ended"}
		}
		for slot := range slots {
			a, b := ofSlot(reference[i], slot), ofSlot(ours[i], slot)
			if program[i].unordered {
				sortEvents(a)
				sortEvents(b)
			}
			if d := c.compareObservations(&program[i], a, b); d != nil {
				d.step, d.slot = i, slot
				return d
			}
		}
		if why := c.checkZxids(&program[i], reference[i], ours[i]); why != "" {
			return &difference{step: i, slot: program[i].slot, why: why}
		}
	}
	return nil
}

func ofSlot(all []observation, slot int) []observation {
	var own []observation
	for _, o := range all {
		if o.slot == slot {
			own = append(own, o)
		}
	}
	return own
}

// sortEvents sorts every run of events between replies.
func sortEvents(all []observation) {
	for start := 0; start < len(all); start++ {
		end := start
		for end < len(all) && all[end].what == "event" {
			end++
		}
		slices.SortFunc(all[start:end], func(a, b observation) int {
			ta, tb := tokensOf(&a), tokensOf(&b)
			return strings.Compare(ta.String(), tb.String())
		})
		start = end
	}
}

func (c *comparison) compareObservations(s *step, a, b []observation) *difference {
	for len(a) > 0 || len(b) > 0 {
		if len(a) > 0 && len(b) > 0 && c.equal(&a[0], &b[0]) {
			a, b = a[1:], b[1:]
			continue
		}
		reason, skipA, skipB := intended(c.allowed, s, a, b)
		if reason == "" {
			return &difference{reference: describe(a), ours: describe(b), why: "different"}
		}
		c.tolerated[reason]++
		a, b = a[skipA:], b[skipB:]
	}
	return nil
}

func describe(all []observation) string {
	if len(all) == 0 {
		return "(nothing more)"
	}
	t := tokensOf(&all[0])
	return t.String()
}

// equal compares two observations, and learns which ids in them correspond.
func (c *comparison) equal(a, b *observation) bool {
	ta, tb := tokensOf(a), tokensOf(b)
	if len(ta.list) != len(tb.list) {
		return false
	}
	zxids, sessions := newRenaming(), newRenaming()
	for i, x := range ta.list {
		y := tb.list[i]
		switch {
		case x.kind != y.kind, x.text != y.text:
			return false
		case x.kind == zxidToken:
			if !c.zxids.fits(x.id, y.id) || !zxids.fits(x.id, y.id) {
				return false
			}
			zxids.learn(x.id, y.id)
		case x.kind == sessionToken:
			if !c.sessions.fits(x.id, y.id) || !sessions.fits(x.id, y.id) {
				return false
			}
			sessions.learn(x.id, y.id)
		}
	}
	for from, to := range zxids.forward {
		c.zxids.learn(from, to)
	}
	for from, to := range sessions.forward {
		c.sessions.learn(from, to)
	}
	return true
}

// checkZxids checks each server's zxids on their own: a transaction has one time, the zxids of replies never decrease,
// and an event carries the zxid of the write that caused it.
func (c *comparison) checkZxids(s *step, reference, ours []observation) string {
	for side, all := range [][]observation{reference, ours} {
		written := map[int64]bool{}
		for i := range all {
			o := &all[i]
			if o.what == "reply" && o.reply.Zxid > 0 && !o.renewsWatches() {
				if o.reply.Zxid < c.lastReply[side] {
					return fmt.Sprintf("server %d replied with zxid 0x%[3]x after 0x%[2]x", side, c.lastReply[side], o.reply.Zxid)
				}
				c.lastReply[side] = o.reply.Zxid
			}
			if o.writes() {
				written[o.reply.Zxid] = true
			}
			t := tokensOf(o)
			for z, ms := range t.times {
				if known, ok := c.times[side][z]; ok && known != ms {
					return fmt.Sprintf("server %d has two times for transaction 0x%x: %d and %d", side, z, known, ms)
				}
				c.times[side][z] = ms
			}
		}
		if why := checkEventZxids(s, side, all, written); why != "" {
			return why
		}
	}
	return ""
}

func checkEventZxids(s *step, side int, all []observation, written map[int64]bool) string {
	for i := range all {
		if all[i].what != "event" {
			continue
		}
		z := all[i].reply.Zxid
		catchUp := s.has(wire.OpSetWatches, wire.OpSetWatches2)
		ok := written[z] || z == -1 && catchUp || z > 0 && s.kind != stepSend
		unstamped := side == 0 && z == -1 // by a ZooKeeper before 3.9.0
		if !ok && !unstamped {
			return fmt.Sprintf("server %d sent an event with zxid 0x%x, which no write of this step has", side, z)
		}
	}
	return ""
}
