package clients

import (
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestRelieve: the newest connections of the address with the most connections are closed, and new connections are refused
// for a second.
func TestRelieve(t *testing.T) {
	srv := newServer(t)
	open := func(address string) *peer {
		client := &peer{srv: srv}
		client.conn = srv.service.Open(client, auth.Connection{Address: address}, address)
		return client
	}
	var few, many []*peer
	for range 5 {
		few = append(few, open("10.0.0.1"))
	}
	for range 15 {
		many = append(many, open("10.0.0.2"))
	}
	few = append(few, open("10.0.0.1"))
	if n := srv.service.ShedLoad(); n != 3 {
		t.Errorf("%d of 21 connections were closed, want 3", n)
	}
	for i, client := range append(few, many...) {
		if want := i >= len(few)+12; client.closed != want {
			t.Errorf("connection %d: closed is %v, want %v", i, client.closed, want)
		}
	}
	if open("10.0.0.3").conn != nil {
		t.Error("a new connection was accepted at once")
	}
	srv.now += refuseAfterShedding
	if open("10.0.0.3").conn == nil {
		t.Error("a second later, a new connection was refused")
	}
}

// TestUnreadOutput: if the output exceeds its limit, because reads between two writes cannot wait, the client with the most is disconnected.
func TestUnreadOutput(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 1 << 20 })
	writer := srv.connected()
	var readers []*peer
	for i, kb := range []int{200, 200, 900} {
		path := fmt.Sprint("/", i)
		writer.write(int32(i), wire.OpCreate, create(path, kb<<10))
		srv.settle()
		client := srv.connected()
		client.sendSpace = 0
		client.write(0, wire.OpSetData, set("/"))
		client.write(1, wire.OpGetData, get(path))
		client.write(2, wire.OpSetData, set("/"))
		srv.settle()
		readers = append(readers, client)
	}
	for i, client := range readers {
		if want := i == 2; client.closed != want {
			t.Errorf("client %d: closed is %v, want %v", i, client.closed, want)
		}
	}
	for _, client := range readers {
		client.allowOutput(1 << 30)
	}
	srv.settle()
	if unread := srv.service.unread.Bytes(); unread != 0 || srv.service.Counters.SlowClosed.Load() != 1 {
		t.Errorf("%d bytes count as unread, %d clients were disconnected", unread, srv.service.Counters.SlowClosed.Load())
	}
}
