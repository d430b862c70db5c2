package clients

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/delivery"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDrain(t *testing.T) {
	srv := newServer(t)
	busy, idle := srv.connected(), srv.connected()
	disconnectGroup := srv.service.StopAccepting()
	if late := srv.dial(); late.connect(wire.ConnectResponse{}).SessionID != 0 || !late.writeClosed {
		t.Error("a new client got a session")
	}
	busy.write(1, wire.OpCreate, create("/accepted", 1))
	busy.write(2, wire.OpGetData, get("/accepted"))
	busy.step()
	if remaining, _ := disconnectGroup(); remaining != 2 || busy.writeClosed || !idle.writeClosed {
		t.Fatalf("%d clients are left; the busy one was disconnected: %v, the idle one: %v", remaining, busy.writeClosed, idle.writeClosed)
	}
	busy.write(3, wire.OpCreate, create("/late", 1))
	srv.settle()
	before := srv.zxid
	idle.disconnected = true
	disconnectGroup()
	srv.settle()
	if got := busy.replies(); !slices.Equal(got, []string{"1:0", "2:0"}) || !busy.writeClosed || srv.zxid != before {
		t.Errorf("got %v; disconnected: %v", got, busy.writeClosed)
	}
	if remaining, _ := disconnectGroup(); remaining != 1 {
		t.Errorf("%d clients are left, want the one that has not hung up", remaining)
	}
	srv.now += delivery.LingerTimeout
	if remaining, inDoubt := disconnectGroup(); remaining != 0 || inDoubt != 0 {
		t.Errorf("the server waits for %d clients that never hang up, and %d are in doubt", remaining, inDoubt)
	}
}

// What the socket has accepted is not received yet. A reset would destroy it.
func TestDrainWaitsForAnswersInTransit(t *testing.T) {
	srv := newServer(t)
	slowLink, slowReader, reader := srv.connected(), srv.connected(), srv.connected()
	slowLink.write(1, wire.OpCreate, create("/a", 1))
	slowReader.write(1, wire.OpCreate, create("/b", 1))
	reader.write(1, wire.OpGetData, get("/a"))
	srv.settle()
	slowLink.undelivered, reader.undelivered = 100, 100
	disconnectGroup := srv.service.StopAccepting()
	disconnectGroup()
	for range 5 {
		srv.now += delivery.LingerTimeout / 2
		slowReader.write(2, wire.OpPing, nil)
		srv.settle()
		srv.sweep()
	}
	if remaining, _ := disconnectGroup(); remaining != 2 || slowLink.closed || slowReader.closed {
		t.Fatalf("%d clients are left, want the two that have written; closed: the slow link %t, the slow reader %t",
			remaining, slowLink.closed, slowReader.closed)
	}
	srv.now += delivery.LingerTimeout
	srv.sweep()
	if remaining, _ := disconnectGroup(); remaining != 1 || slowLink.closed {
		t.Errorf("%d clients are left, want the one on the slow link", remaining)
	}
	srv.now += lingerMax
	srv.sweep()
	if remaining, inDoubt := disconnectGroup(); remaining != 0 || inDoubt != 1 {
		t.Errorf("at the limit, %d clients are left and %d in doubt, want 0 and 1", remaining, inDoubt)
	}
}

// Output that is lost after the last answer to a write has arrived, such as events or the end of a TLS stream, leaves no doubt.
func TestDrainForgetsDeliveredAnswers(t *testing.T) {
	srv := newServer(t)
	lostEarly, lostLate := srv.connected(), srv.connected()
	lostEarly.write(1, wire.OpCreate, create("/a", 1))
	lostLate.write(1, wire.OpCreate, create("/b", 1))
	srv.settle()
	srv.now += deliveryCheckEvery
	lostEarly.write(2, wire.OpPing, nil)
	srv.settle()
	lostEarly.undelivered = 20
	disconnectGroup := srv.service.StopAccepting()
	disconnectGroup()
	lostLate.undelivered = 24
	srv.now += delivery.LingerTimeout
	srv.sweep()
	if remaining, inDoubt := disconnectGroup(); remaining != 0 || inDoubt != 0 {
		t.Errorf("%d clients are left and %d in doubt, although all have their answers", remaining, inDoubt)
	}
}

// Without a quorum, the hold ends before the drain does.
func TestDrainCountsClientsInDoubt(t *testing.T) {
	srv := newServer(t)
	busy := srv.connected()
	srv.connected()
	busy.write(1, wire.OpCreate, create("/accepted", 1))
	busy.step()
	disconnectGroup := srv.service.StopAccepting()
	srv.service.HoldUntilLeader()
	srv.service.DisconnectOverdueHeldClients(time.Minute, true)
	srv.now += time.Minute
	if remaining, inDoubt := disconnectGroup(); remaining != 0 || inDoubt != 1 {
		t.Errorf("%d clients are left and %d in doubt, want 0 and 1", remaining, inDoubt)
	}
}

func TestClientsLeaveInGroups(t *testing.T) {
	srv := newServer(t)
	for range 2*groupMin + 1 {
		srv.connected()
	}
	disconnectGroup := srv.service.StopAccepting()
	for _, want := range []int{groupMin, 2 * groupMin, 2*groupMin + 1} {
		disconnectGroup()
		if got := len(slices.DeleteFunc(slices.Clone(srv.clients), func(client *peer) bool { return !client.writeClosed })); got != want {
			t.Errorf("%d clients were disconnected, want %d", got, want)
		}
	}
}
