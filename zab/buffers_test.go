package zab

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Rule bounded-buffers: whatever the sizes of the records, none overwrites another, and no buffer grows with their total size.
func TestLargeRecordsKeepNoOthersAlive(t *testing.T) {
	s := servingLeader(t)
	random := rand.New(rand.NewPCG(1, 2))
	var previous record.Record
	for i := range 300 {
		size := random.IntN([]int{100, 50 << 10, 300 << 10}[random.IntN(3)])
		body := bytes.Repeat([]byte{byte(i)}, size)
		z := s.Propose(func(dst []byte) []byte { return append(dst, body...) })
		r, _ := s.tail.at(z)
		if !bytes.Equal(r.Body(), body) {
			t.Fatalf("record %d has another body than was proposed", i)
		}
		if limit := max(chunkBytes, 2*len(r.Raw)); cap(r.Raw) > limit {
			t.Fatalf("record %d of %d bytes is in a buffer with capacity %d", i, len(r.Raw), cap(r.Raw))
		}
		if cap(s.chunk) > chunkBytes {
			t.Fatalf("after record %d, the leader keeps a buffer of %d bytes", i, cap(s.chunk))
		}
		if _, err := record.Decode(previous.Raw); i > 0 && err != nil {
			t.Fatalf("record %d has overwritten the one before: %v", i, err)
		}
		previous = r
		s.run()
		s.acknowledgeFrom(z, 2, 3)
	}
}

func TestHistoryFreesTheMemoryOfABacklog(t *testing.T) {
	const backlog = 100_000
	var h history
	raw := make([]byte, record.HeaderSize)
	for z := zxid.Zxid(1); z <= backlog; z++ {
		h.append(record.Record{Zxid: z, Raw: raw})
	}
	h.trim(backlog, 10*len(raw))
	h.append(record.Record{Zxid: backlog + 1, Raw: raw})
	if held := h.between(0, backlog+1); len(held) != 11 || held[0].Zxid != backlog-9 {
		t.Errorf("the history holds %d records, want the last 11", len(held))
	}
	if cap(h.records) > 4*reuse.CapacityMax {
		t.Errorf("the history keeps capacity for %d records", cap(h.records))
	}
}

// A guest is a server that follows the leader without being a member.
func TestLeaderForgetsGuestsThatHaveLeft(t *testing.T) {
	s := servingLeader(t)
	for i := range 200 {
		guest := LinkID(10 + i)
		s.LinkUp(guest, 9, Incarnation{9, byte(i)})
		s.Step(guest, &Message{Kind: ReadRequest, Seq: 1})
		s.LinkDown(guest)
		s.Step(2, &Message{Kind: Pong, Time: s.now})
		s.Tick(s.now + 250)
		s.run()
	}
	if !s.Serving() {
		t.Fatal("the leader has stepped down")
	}
	if len(s.lead.lastReplyAt) > 50 || len(s.lead.reads) > 0 {
		t.Errorf("the leader remembers %d data directories and %d rounds of reads", len(s.lead.lastReplyAt), len(s.lead.reads))
	}
}
