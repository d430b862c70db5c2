package clients

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

func getAndWatch(path string) []byte {
	return (&wire.PathWatchRequest{Path: []byte(path), Watch: true}).Append(nil)
}

func renewal(seen int64, path string) []byte {
	return (&wire.SetWatches{RelativeZxid: seen, Data: wire.NewStrings(path)}).Append(nil)
}

// zxidOf sends a request that causes no event, and returns the zxid of its reply.
func (p *peer) zxidOf(op wire.OpCode, body []byte) int64 {
	p.write(1, op, body)
	p.srv.settle()
	var h wire.ReplyHeader
	r := wire.NewReader(p.out[wire.FrameHeaderBytes:])
	h.Decode(&r)
	p.out = nil
	return h.Zxid
}

func TestClosingConnectionSendsTheEventsOfItsWrites(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.zxidOf(wire.OpCreate, create("/a", 0))
	client.sendSpace = 0
	client.write(2, wire.OpGetData, getAndWatch("/a"))
	client.write(3, wire.OpSetData, set("/a"))
	client.in = wire.AppendInt(client.in, 1<<30) // the length of a request that is too long
	srv.settle()
	client.allowOutput(1 << 20)
	if got, want := client.replies(), []string{"2:0", "event", "3:0"}; !slices.Equal(got, want) || !client.writeClosed {
		t.Errorf("got %v, closed: %t; want %v, and then the end", got, client.writeClosed, want)
	}
}

func TestSetWatchesDoesNotAdvanceTheZxid(t *testing.T) {
	srv := newServer(t)
	seen := srv.connected().zxidOf(wire.OpCreate, create("/a", 0))
	client := srv.connected()
	client.zxidOf(wire.OpPing, nil)
	for range 2 {
		if got := client.zxidOf(wire.OpSetWatches, renewal(seen, "/a")); got != seen {
			t.Errorf("got zxid %x, want that of the request, %x", got, seen)
		}
	}
	current := client.zxidOf(wire.OpGetData, get("/a"))
	if got := client.zxidOf(wire.OpSetWatches, renewal(seen, "/a")); got != current || current <= seen {
		t.Errorf("got zxid %x after a read as of %x; it must not go back", got, current)
	}
}

func TestThrottleRefusesNoRequestOfTheLibrary(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle.RefuseWait = time.Second })
	client := srv.connected()
	client.write(1, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("a:b")}).Append(nil))
	client.write(2, wire.OpSetWatches, renewal(0, "/missing"))
	client.write(3, wire.OpGetData, get("/"))
	client.conn.Received(copy(client.conn.ReceiveBuffer(), client.in), nil)
	srv.now += 2 * time.Second
	client.conn.Step()
	if got, want := client.replies(), []string{"1:0", "event", "2:0", "3:-127"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
