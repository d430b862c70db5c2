package conntrack

import "hash/crc32"

// progress says what the client has got. A server can be lost between two events of one transaction. The next server
// then sends all events of that transaction from the beginning, in the same order.
type progress struct {
	position int64 // the client has all replies to writes and all events up to this zxid

	// These fields summarize events of the transaction after that position.
	passed tally // the events that the client has received
	seen   tally // the events that the present server has sent
}

// tally summarizes a series of events, so that two series can be compared.
type tally struct {
	count    int
	checksum uint32
}

// novelty says how an event relates to those that the client has.
type novelty uint8

const (
	unseen novelty = iota
	repeated
	different // the present server's events are not those of the previous one
)

func (p *progress) addEvent(frame []byte) novelty {
	p.seen.count++
	p.seen.checksum = crc32.Update(p.seen.checksum, crc32.IEEETable, frame)
	switch {
	case p.seen.count > p.passed.count:
		p.passed = p.seen
		return unseen
	case p.seen.count == p.passed.count && p.seen != p.passed:
		return different
	}
	return repeated
}

// advance sets the position to z. It reports whether the events that the present server has sent since the old position
// match those that the client has got.
func (p *progress) advance(z int64) (agrees bool) {
	agrees = p.seen == p.passed
	*p = progress{position: z}
	return agrees
}

// rewind prepares for another server.
func (p *progress) rewind() { p.seen = tally{} }
