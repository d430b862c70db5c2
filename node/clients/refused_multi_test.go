package clients

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// refuseFirst does with the first submitted transaction what a leader does to refuse it.
func (srv *server) refuseFirst(why tree.Refusal) {
	first, rest, _ := tree.CutFramed(srv.submits)
	srv.submits = append(tree.Frame(nil, tree.Refuse(first, why)), rest...)
}

func (p *peer) stepAll() {
	for p.step() {
	}
}

// TestARefusedMultiHasAResultForEachStep, because ZooKeeper's C client aborts its process otherwise. Without the error in the
// header, kazoo's LockingQueue.put_all would report success.
func TestARefusedMultiHasAResultForEachStep(t *testing.T) {
	multi := (&wire.PathVersionRequest{Path: []byte("/"), Version: -1}).Append(wire.AppendMultiOp(nil, wire.OpCheck))
	multi = append(wire.AppendMultiOp(multi, wire.OpCreate), create("/a", 0)...)
	multi = wire.AppendMultiEnd(append(wire.AppendMultiOp(multi, wire.OpSetData), set("/a")...))
	byLeader := func(why tree.Refusal) func(*peer) {
		return func(client *peer) {
			client.stepAll()
			client.srv.refuseFirst(why)
		}
	}
	const later = wire.ErrRuntimeInconsistency
	atLimit := []wire.ErrorCode{wire.OK, wire.ErrMarshalling, later}
	for _, test := range []struct {
		name    string
		refuse  func(*peer)
		header  wire.ErrorCode
		results []wire.ErrorCode
	}{
		{"full tree", byLeader(tree.RefusedGrowth), wire.ErrMarshalling, atLimit},
		{"version", byLeader(tree.RefusedWrap), wire.ErrMarshalling, atLimit},
		{"too long", byLeader(tree.RefusedTooLong), wire.ErrMarshalling, atLimit},
		{"ClickHouse", func(client *peer) {
			client.conn.client.TreeReader().Keeper = true
			byLeader(tree.RefusedGrowth)(client)
		}, wire.OK, atLimit},
		{"read-only", func(client *peer) { client.conn.client.SetConnectInfo(false, state.ReadOnly) }, wire.ErrNotReadOnly, []wire.ErrorCode{wire.ErrNotReadOnly, later, later}},
		{"throttled", func(client *peer) {
			client.srv.service.opt.Throttle.RefuseWait = time.Millisecond
			for len(client.in) > 0 { // until the server has read it
				n := copy(client.conn.ReceiveBuffer(), client.in)
				client.in = client.in[n:]
				client.conn.Received(n, nil)
			}
			client.srv.now += time.Second
			client.state = client.conn.Step().State
		}, wire.ErrThrottledOp, []wire.ErrorCode{wire.ErrThrottledOp, later, later}},
	} {
		client := newServer(t).connected()
		client.write(1, wire.OpMulti, multi)
		test.refuse(client)
		client.srv.settle()
		r := wire.NewReader(client.out[wire.FrameHeaderBytes:])
		var header wire.ReplyHeader
		header.Decode(&r)
		var results []wire.ErrorCode
		err := wire.DecodeMultiResponse(r.Rest(), func(res *wire.MultiResult) { results = append(results, res.Err) })
		if err != nil || header.Err != test.header || !slices.Equal(results, test.results) {
			t.Errorf("%s: the header has %d, and the results are %d: %v", test.name, header.Err, results, err)
		}
	}
}

// TestARefusedEmptyMultiHasAnEnd, because the C client reads results until it finds the end.
func TestARefusedEmptyMultiHasAnEnd(t *testing.T) {
	client := newServer(t).connected()
	client.write(1, wire.OpMulti, wire.AppendMultiEnd(nil))
	client.conn.client.SetConnectInfo(false, state.ReadOnly)
	client.srv.settle()

	r := wire.NewReader(client.out[wire.FrameHeaderBytes:])
	var header wire.ReplyHeader
	header.Decode(&r)
	if header.Err != wire.ErrNotReadOnly || !slices.Equal(r.Rest(), wire.AppendMultiEnd(nil)) {
		t.Errorf("the header has %d, and is followed by %x", header.Err, r.Rest())
	}
}

// TestALockWithoutReserveGetsNoError: recipes give up at an error, but start again after a reconnect.
func TestALockWithoutReserveGetsNoError(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.sendSpace = 0 // so that the connection cannot close at once
	client.write(1, wire.OpCreate, create("/earlier", 0))
	client.write(2, wire.OpCreate, create("/lock", 0))
	client.write(3, wire.OpCreate, create("/later", 0))
	client.stepAll()
	srv.apply(1)
	srv.refuseFirst(tree.RefusedReserve)
	srv.settle()
	client.allowOutput(1 << 20)
	if got := client.replies(); !slices.Equal(got, []string{"1:0"}) || !client.writeClosed {
		t.Errorf("the client got %q; its connection has ended: %t", got, client.writeClosed)
	}
	client.disconnected = true
	srv.settle()
	if writes, _ := srv.service.writes.InFlight(); writes != 0 {
		t.Errorf("%d writes still count as in flight", writes)
	}
}

// TestALockBeyondItsShareRestartsWhenMemoryIsFree: a client that has filled the tree itself gets errors. If one of them has hit a
// lock, only a reconnect restarts that.
func TestALockBeyondItsShareRestartsWhenMemoryIsFree(t *testing.T) {
	srv := newServer(t)
	locker, writer := srv.connected(), srv.connected()
	writer.call(wire.OpCreate, create("/large", 100_000))
	for client, why := range map[*peer]tree.Refusal{locker: tree.RefusedShare, writer: tree.RefusedGrowth} {
		client.write(1, wire.OpCreate, create("/a", 0))
		client.stepAll()
		srv.refuseFirst(why)
		srv.settle()
		if got := client.replies(); !slices.Equal(got, []string{"1:-5"}) {
			t.Errorf("refusal %d: got %q", why, got)
		}
	}
	srv.service.SweepTimeouts(0)
	if locker.writeClosed {
		t.Fatal("it was disconnected while the tree was full")
	}
	writer.call(wire.OpSetData, set("/large"))
	srv.service.SweepTimeouts(0)
	if !locker.writeClosed || writer.writeClosed {
		t.Errorf("disconnected are: the client with the lock %t, the other %t", locker.writeClosed, writer.writeClosed)
	}
}

func TestALockBeyondItsShareRestartsWhenTheDisksLimitRises(t *testing.T) {
	for _, risen := range []int64{120_000, 0} {
		srv := newServer(t)
		locker := srv.connected()
		locker.call(wire.OpCreate, create("/large", 100_000))
		disks := srv.service.state.DiskLimit()
		disks.Set(80_000)
		locker.write(1, wire.OpCreate, create("/a", 0))
		locker.stepAll()
		srv.refuseFirst(tree.RefusedShare)
		srv.settle()
		disks.Set(95_000)
		if srv.service.SweepTimeouts(0); locker.writeClosed {
			t.Fatal("it was disconnected while the tree was above the limit")
		}
		disks.Set(risen)
		if srv.service.SweepTimeouts(0); !locker.writeClosed {
			t.Errorf("it stays connected with a limit of %d", risen)
		}
	}
}
