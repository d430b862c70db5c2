package peer

import (
	"bytes"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestSendNowKeepsTheOrder sends with and without the writer, to a reader that waits until the sockets are
// full. The rest of a partial write must be sent before later messages.
func TestSendNowKeepsTheOrder(t *testing.T) {
	hold := make(chan struct{})
	a, b, ab, _ := linked(t, func(_, b *Options) { b.Handler.(*inbox).hold = hold })
	const n = 20_000
	for i := range n {
		m := []zab.Message{{Kind: zab.Proposal, Commit: zxid.Zxid(i), Runs: [][]byte{bytes.Repeat([]byte{byte(i)}, i%3000)}}}
		if i%7 == 0 {
			a.Send(ab, m)
		} else {
			a.SendNow(ab, m)
		}
		if i == n/2 {
			close(hold)
		}
	}
	for i := range n {
		got := <-b.messages
		if want := bytes.Repeat([]byte{byte(i)}, i%3000); got.Commit != zxid.Zxid(i) || !bytes.Equal(bytes.Join(got.Runs, nil), want) {
			t.Fatalf("got commit %v, %d bytes, want %d, %d", got.Commit, recordBytes(&got), i, len(want))
		}
	}
}

// TestPushNeedsNoWriter: a link without a writer still sends the bytes.
func TestPushNeedsNoWriter(t *testing.T) {
	listener := listenLoopback(t)
	near, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	far, err := listener.Accept()
	require.NoError(t, err)
	l := newLink(&Transport{opt: Options{Self: 1}}, &connection{Conn: near, frames: newFrameReader(near, FrameBytesMax)}, Hello{Server: 2})
	defer l.fail(ErrLinkEnded)
	frames := newFrameReader(far, FrameBytesMax)
	for i := range 100 {
		m := zab.Message{Kind: zab.Commit, Zxid: zxid.Zxid(i)}
		if !l.enqueueAll([]zab.Message{m}) {
			t.Fatal("the link has ended")
		}
		l.trySendQueued()
		got, err := frames.next()
		if want := AppendMessage(nil, 1, &m); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %x, %v, want %x", got, err, want)
		}
	}
}

// If pings cannot be sent, later ones replace the oldest.
func TestNewestPingsAreKept(t *testing.T) {
	l := &link{t: &Transport{}}
	for i := range uint64(urgentMax + 5) {
		require.NoError(t, l.enqueue(&zab.Message{Kind: zab.Ping, Seq: i}))
	}
	if n := len(l.urgent); n != urgentMax || l.urgent[0].Seq != 5 || l.urgent[n-1].Seq != urgentMax+4 {
		t.Errorf("%d pings wait, from %d to %d", n, l.urgent[0].Seq, l.urgent[n-1].Seq)
	}
}
