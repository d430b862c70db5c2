package peer

import (
	"bytes"
	"testing"
	"testing/iotest"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestLongMessagesAreAnnounced(t *testing.T) {
	a, b, ab, _ := linked(t, func(_, _ *Options) {})
	a.Send(ab, []zab.Message{{Kind: zab.Proposal, Runs: [][]byte{make([]byte, 4<<20)}}})
	if <-b.messages; b.arriving.Load() == 0 {
		t.Error("4 MiB have arrived without a report")
	}
}

func TestFrameInPieces(t *testing.T) {
	f, parts := newFrameReader(iotest.OneByteReader(bytes.NewReader(appendFrame(nil, []byte("whole")))), 100), 0
	f.onPartial = func() { parts++ }
	if p, err := f.next(); string(p) != "whole" || err != nil || parts != 4 {
		t.Errorf("got %q, %v after %d parts", p, err, parts)
	}
}

func TestHeartbeatExtras(t *testing.T) {
	want := election.Message{Kind: election.Heartbeat, From: 2, Sent: 1 << 50, Echo: 1 << 40, Priority: 7}
	var got election.Message
	err := decodeElection(appendElection(nil, &want), func(m *election.Message) error { got = *m; return nil })
	if err != nil || got.Sent != want.Sent || got.Echo != want.Echo || got.Priority != want.Priority {
		t.Errorf("got %+v, %v", got, err)
	}
}
