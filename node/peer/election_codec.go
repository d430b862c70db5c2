package peer

import (
	"math"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// electionFlagFields returns the flags of an election message, the lowest bit first.
func electionFlagFields(m *election.Message) [6]*bool {
	return [...]*bool{&m.Established, &m.Live, &m.Eligible, &m.Connected, &m.Blank, &m.Closed}
}

// electionElements are [type, server number, epoch, counter, round, role,
// leader, leader's epoch, flags, heard].
const electionElements = 10

// heartbeatExtras are [sent, echo, priority]. Only heartbeats have them.
const heartbeatExtras = 3

// syncElements is [sync time], which follows the extras.
const syncElements = 1

// treeLimitElements is [tree limit], which follows the sync time.
const treeLimitElements = 1

// heardMax limits the length of election.Message.Heard, which lists the servers from which the sender receives
// heartbeats. It allows for the members of two configurations, and for servers that are not members.
const heardMax = 4096

// appendElection appends the encoding of m to dst.
func appendElection(dst []byte, m *election.Message) []byte {
	e := newEncoder(dst)
	invariant.Assert(len(m.Heard) <= heardMax, "an election message names too many servers")
	var flags uint64
	for i, set := range electionFlagFields(m) {
		if *set {
			flags |= 1 << i
		}
	}
	hasSyncTime := m.SyncTime != 0 || m.TreeRoom != 0
	extras := m.Sent != 0 || m.Priority != 0 || hasSyncTime
	switch {
	case m.TreeRoom != 0:
		e.array(electionElements + heartbeatExtras + syncElements + treeLimitElements)
	case hasSyncTime:
		e.array(electionElements + heartbeatExtras + syncElements)
	case extras:
		e.array(electionElements + heartbeatExtras)
	default:
		e.array(electionElements)
	}
	e.uint(uint64(m.Kind))
	e.uint(uint64(m.From))
	e.uint(uint64(m.Last.Epoch()))
	e.uint(uint64(m.Last.Counter()))
	e.uint(m.Round)
	e.uint(uint64(m.Role))
	e.uint(uint64(m.Leader))
	e.uint(uint64(m.LeaderEpoch))
	e.uint(flags)
	e.array(len(m.Heard))
	for _, id := range m.Heard {
		e.uint(uint64(id))
	}
	if extras {
		e.uint(uint64(m.Sent))
		e.uint(uint64(m.Echo))
		e.uint(uint64(m.Priority))
	}
	if hasSyncTime {
		e.uint(uint64(m.SyncTime))
	}
	if m.TreeRoom != 0 {
		e.uint(uint64(m.TreeRoom))
	}
	return e.b
}

// decodeElection decodes the payload of a frame and calls fn for each message in order.
func decodeElection(p []byte, fn func(*election.Message) error) error {
	d := newDecoder(p)
	known := func(kind uint64) bool { return kind >= uint64(election.Heartbeat) && kind <= uint64(election.Withdraw) }
	return d.forEachKnownKind(known, func(kind uint64, elements int) error {
		m := &election.Message{Kind: election.Kind(kind)}
		d.election(m, elements)
		if d.err != nil {
			return d.err
		}
		return fn(m)
	})
}

func (d *decoder) election(m *election.Message, n int) {
	if d.err == nil && n < electionElements {
		d.fail("%v of %d elements, want %d", m.Kind, n, electionElements)
	}
	m.From = zxid.ServerID(d.uint(1<<32 - 1))
	m.Last = zxid.New(d.epoch(), uint32(d.uint(1<<32-1)))
	m.Round = d.uint(1<<64 - 1)
	m.Role = election.Role(d.uint(uint64(election.Observing)))
	m.Leader = zxid.ServerID(d.uint(1<<32 - 1))
	m.LeaderEpoch = d.epoch()
	flags := d.uint(1<<64 - 1) // later versions may use more flags
	for i, set := range electionFlagFields(m) {
		*set = flags&(1<<i) != 0
	}
	heard := d.array(0)
	if heard > heardMax {
		d.fail("%d servers heard, want at most %d", heard, heardMax)
	}
	for ; heard > 0 && d.err == nil; heard-- {
		m.Heard = append(m.Heard, zxid.ServerID(d.uint(1<<32-1)))
	}
	if n >= electionElements+heartbeatExtras {
		m.Sent, m.Echo = int64(d.uint(math.MaxUint64)), int64(d.uint(math.MaxUint64))
		m.Priority = uint8(d.uint(math.MaxUint8))
		n -= heartbeatExtras
		if n >= electionElements+syncElements {
			m.SyncTime = int64(d.uint(math.MaxInt64))
			n -= syncElements
		}
		if n >= electionElements+treeLimitElements {
			m.TreeRoom = int64(d.uint(math.MaxInt64))
			n -= treeLimitElements
		}
	}
	d.skip(n - electionElements)
}
