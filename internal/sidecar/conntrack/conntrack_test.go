package conntrack

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestClientGetsTheAnswerInItsOwnForm(t *testing.T) {
	plain := wire.ConnectResponse{TimeoutMs: timeoutMs, SessionID: opened}
	l, forClient := Open(wire.ConnectRequest{}, greeting(opened), Options{Memory: &limitedMemory{}}, 0)
	require.NotNil(t, l)
	require.Equal(t, wire.EndFrame(plain.Append(wire.BeginFrame(nil)), 0), forClient)

	plain.HasReadOnly = true
	ofOlderServer := wire.EndFrame(plain.Append(wire.BeginFrame(nil)), 0)
	l, forClient = Open(wire.ConnectRequest{HasReadOnly: true}, ofOlderServer, Options{Memory: &limitedMemory{}}, 0)
	require.Nil(t, l)
	require.Equal(t, ofOlderServer, forClient)
}

func TestWritesGetTheirReceiptsOrAreSentAgain(t *testing.T) {
	c := open(t)
	c.send(write(1, "a"), write(2, "b"), write(3, "c"))
	c.pass(ok(1, 101))
	c.expect(nil, reply(2, 102, wire.OK, []byte("result"))[:22])

	require.Equal(t, renewalOf(wire.SetWatches{RelativeZxid: 101}), c.moveOn())
	_, waits := c.FromClient(write(4, "d"), c.nowMs)
	require.True(t, waits)
	c.expect(reply(2, 102, wire.OK, []byte("result")), receipt(102, "b", "result"), caughtUp(110))
	require.False(t, c.Moving())
	require.Equal(t, write(3, "c"), c.Unsent())
}

func TestWriteWithAPasswordInItsACLGetsItsReceipt(t *testing.T) {
	setACL := func(id string) []byte {
		list := wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "auth", ID: id}})
		return wire.AppendInt(list.Append(wire.AppendString(nil, "/a")), -1)
	}
	for _, storedID := range []string{"", "app:secret"} { // servers before 0.14.0 store the password
		c := open(t)
		c.send(request(1, wire.OpSetACL, setACL("app:secret")))
		c.moveOn()
		fingerprint := wire.AppendLong(nil, resume.Fingerprint(wire.OpSetACL, setACL(storedID)))
		c.expect(ok(1, 101), reply(resume.XidReceipt, 101, wire.OK, fingerprint), caughtUp(110))
		require.Empty(t, c.Unsent())
	}
}

func TestPlainCreateWithTheContainersFlagGetsItsReceipt(t *testing.T) {
	create := func(flags int32) []byte {
		list := wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "world", ID: "anyone"}})
		return wire.AppendInt(list.Append(wire.AppendString(wire.AppendString(nil, "/a"), "data")), flags)
	}
	const persistent, container = 0, 4
	for _, storedFlags := range []int32{persistent, container} { // servers before 0.17.0 store the flag
		c := open(t)
		c.send(request(1, wire.OpCreate, create(container)))
		c.moveOn()
		fingerprint := wire.AppendLong(nil, resume.Fingerprint(wire.OpCreate, create(storedFlags)))
		c.expect(ok(1, 101), reply(resume.XidReceipt, 101, wire.OK, fingerprint), caughtUp(110))
		require.Empty(t, c.Unsent())
	}
}

func TestReceiptOfAnotherWriteEndsTheConnection(t *testing.T) {
	c := open(t)
	c.send(write(1, "refused without a transaction"), write(2, "b"))
	c.moveOn()
	got, end := c.receive(receipt(101, "b", ""))
	require.Empty(t, got)
	require.Equal(t, OutOfStep, end)
}

func TestWriteWaitsForEarlierReads(t *testing.T) {
	c := open(t)
	before := slices.Concat(write(1, "a"), watchingRead(2, wire.OpGetData, "/a"))
	n, waits := c.FromClient(slices.Concat(before, write(3, "b")), 0)
	require.True(t, waits)
	require.Equal(t, len(before), n)
	require.Equal(t, before, c.Unsent())
	c.pass(ok(1, 101), ok(2, 101))
	c.send(write(3, "b"))
}

func TestNothingWaitsForAClientThatDoesNotRead(t *testing.T) {
	c := open(t)
	long := write(2, strings.Repeat("x", requestsBytesMax))
	c.send(watchingRead(1, wire.OpGetData, "/a"))
	c.NoteStall()
	c.send(long, long)

	c.moveOn() // the read must not be repeated after the write
	_, end := c.receive(receipt(101, string(long[requestHeadBytes:]), ""))
	require.Equal(t, OutOfStep, end)
}

func TestRequestsMayArriveInAnyPieces(t *testing.T) {
	all := slices.Concat(write(1, "first"), write(2, strings.Repeat("x", 50)), watchingRead(3, wire.OpExists, "/a"))
	for cut := range all {
		c := open(t)
		n, _ := c.FromClient(all[:cut], 0)
		c.Unsent()
		c.moveOn()
		c.expect(nil, caughtUp(110))
		rest, _ := c.FromClient(all[n:], c.nowMs)
		require.Equal(t, len(all), n+rest)
		require.Equal(t, all, c.Unsent())
		c.pass(ok(1, 111), ok(2, 112), ok(3, 112))
	}
}

func TestMoveRepeatsLoginsAndTheWatchesThatAreLeft(t *testing.T) {
	c := open(t)
	login := request(wire.XidAuth, wire.OpAuth, []byte("anna"))
	c.send(login, login, watchingRead(1, wire.OpGetData, "/fired"), watchingRead(2, wire.OpExists, "/missing"),
		watchingRead(3, wire.OpGetData, "/missing-too"), watchingRead(4, wire.OpGetChildren2, "/fired"),
		watchMode(5, wire.OpAddWatch, "/p", int32(wire.WatchPersistent)), watchMode(6, wire.OpAddWatch, "/r", int32(wire.WatchRecursive)),
		watchingRead(7, wire.OpExists, "/p"), watchMode(8, wire.OpRemoveWatches, "/p", int32(wire.WatcherData)))
	c.pass(ok(wire.XidAuth, 0), ok(wire.XidAuth, 0), ok(1, 101), reply(2, 101, wire.ErrNoNode, nil), reply(3, 101, wire.ErrNoNode, nil),
		ok(4, 101), ok(5, 101), ok(6, 101), ok(7, 101), ok(8, 101),
		event(102, wire.EventNodeDataChanged, "/fired"), event(103, wire.EventNodeDataChanged, "/p"))
	c.expect(nil, resume.AppendNotice(nil, resume.XidPosition, 105))

	left := wire.SetWatches{RelativeZxid: 105, Data: paths("/missing"), Child: paths("/fired"), Persistent: paths("/p"), Recursive: paths("/r")}
	require.Equal(t, slices.Concat(login, renewalOf(left)), c.moveOn())
	_, end := c.receive(reply(wire.XidAuth, 0, wire.ErrAuthFailed, nil))
	require.Equal(t, Refused, end)
}

func TestMoveRepeatsEveryLogin(t *testing.T) {
	c := open(t)
	anna := request(wire.XidAuth, wire.OpAuth, []byte("anna"))
	bert := request(wire.XidAuth, wire.OpAuth, []byte("bert"))
	c.send(anna, bert)
	c.pass(ok(wire.XidAuth, 0), ok(wire.XidAuth, 0))
	require.Equal(t, slices.Concat(anna, bert, renewalOf(wire.SetWatches{RelativeZxid: opened})), c.moveOn())
}

func TestEventsOfOneTransactionAreNotRepeated(t *testing.T) {
	first, second, third := event(102, wire.EventNodeDataChanged, "/a"), event(102, wire.EventNodeCreated, "/r/x"),
		event(102, wire.EventNodeDeleted, "/r/x")
	begin := func() *connection {
		c := open(t)
		c.send(watchingRead(1, wire.OpGetData, "/a"), watchMode(2, wire.OpAddWatch, "/r", int32(wire.WatchRecursive)))
		c.pass(ok(1, 101), ok(2, 101), first, second)
		require.Equal(t, renewalOf(wire.SetWatches{RelativeZxid: 101, Data: paths("/a"), Recursive: paths("/r")}), c.moveOn())
		return c
	}

	c := begin()
	c.expect(nil, first)
	c.moveOn() // the second server fails, too
	c.expect(third, first, second, third, caughtUp(110))

	for name, frames := range map[string][][]byte{"other events": {second, third}, "fewer events": {first, caughtUp(110)}} {
		_, end := begin().receive(frames...)
		require.Equal(t, OutOfStep, end, name)
	}
}

func TestWatchOnAMissingZnodeFiresOnce(t *testing.T) {
	c := open(t)
	c.send(watchingRead(1, wire.OpExists, "/brief"))
	c.pass(reply(1, 101, wire.ErrNoNode, nil))
	c.moveOn()
	created := event(102, wire.EventNodeCreated, "/brief")
	c.expect(created, created, caughtUp(110), event(111, wire.EventNodeCreated, "/brief"))
}

func TestClientsOwnRenewal(t *testing.T) {
	own := request(wire.XidSetWatches, wire.OpSetWatches, (&wire.SetWatches{RelativeZxid: 50, Data: paths("/changed", "/same")}).Append(nil))
	changed := event(-1, wire.EventNodeDataChanged, "/changed")

	c := open(t)
	c.send(own)
	c.moveOn()
	c.expect(nil, caughtUp(110))
	require.Equal(t, own, c.Unsent())
	c.pass(changed, ok(wire.XidSetWatches, 50))
	require.Equal(t, renewalOf(wire.SetWatches{RelativeZxid: 110, Data: paths("/same")}), c.moveOn())

	c = open(t)
	c.send(own)
	c.pass(changed)
	require.Equal(t, Interrupted, c.lose())
}

func TestWhatPreventsAMove(t *testing.T) {
	answered := func(frame []byte, code wire.ErrorCode) func(*connection) {
		return func(c *connection) {
			c.send(frame)
			c.pass(reply(1, 101, code, nil))
		}
	}
	notice := func(cause resume.Cause) func(*connection) {
		return func(c *connection) { c.expect(nil, resume.AppendNotice(nil, resume.XidStay, int64(cause))) }
	}
	for why, act := range map[Reason]func(*connection){
		SASL:          answered(request(1, wire.OpSASL, nil), wire.OK),
		Operation:     answered(request(1, 4711, nil), wire.OK),
		Limit:         notice(resume.RefusedAtLimit),
		AccessRule:    notice(resume.RefusedByRule),
		SessionClosed: answered(request(1, wire.OpCloseSession, nil), wire.OK),
		ServerDecided: notice(resume.Closing),
		OutOfMemory: func(c *connection) {
			c.shared.limit = 0
			answered(watchingRead(1, wire.OpGetData, "/a"), wire.OK)(c)
		},
	} {
		c := open(t)
		act(c)
		// The connection still works, and its writes no longer wait.
		c.send(watchingRead(2, wire.OpGetData, "/a"), write(3, "b"))
		long := reply(2, 102, wire.OK, make([]byte, 3*bufferBytes))
		c.expect(slices.Concat(long, ok(3, 104)), long, resume.AppendNotice(nil, resume.XidPosition, 103), ok(3, 104))
		require.Zero(t, c.shared.bytes, why.Name())
		require.Equal(t, why, c.lose())
	}
}

// TestEveryOperationIsKnownOrPreventsAMove fails for a new operation. Teach noteEffects about it, or add it here.
func TestEveryOperationIsKnownOrPreventsAMove(t *testing.T) {
	var unknown []wire.OpCode
	for op := wire.OpCode(-100); op < 20_000; op++ {
		if op.Class() != wire.ClassUnknown && !known(op) {
			unknown = append(unknown, op)
		}
	}
	require.ElementsMatch(t, []wire.OpCode{wire.OpReconfig, wire.OpMirror}, unknown)
}

func TestTimesOfAMove(t *testing.T) {
	c := open(t)
	untilMs, _ := c.Lose(500)
	require.Less(t, untilMs-500, int64(timeoutMs/5-timeoutMs/32), "the session could expire first")
	require.Positive(t, untilMs-500)
	_, why := c.Lose(600)
	require.Equal(t, None, why)
	_, why = c.Lose(700)
	require.Equal(t, Unstable, why)
	_, why = c.Lose(timeoutMs + 1)
	require.Equal(t, Silent, why)
}

func TestOnlyTheSameSessionIsAccepted(t *testing.T) {
	c := open(t)
	require.Equal(t, None, c.lose())
	frameOf := func(answer wire.ConnectResponse, rest []byte) []byte {
		answer.HasReadOnly = true
		return wire.EndFrame(append(answer.Append(wire.BeginFrame(nil)), rest...), 0)
	}
	place := resume.Checkpoint{Position: 110, Attached: 110}.Append(nil)
	require.False(t, c.Greet(frameOf(wire.ConnectResponse{}, nil)), "a refusal")
	require.False(t, c.Greet(frameOf(wire.ConnectResponse{TimeoutMs: timeoutMs, SessionID: opened}, nil)), "an older server")
	require.False(t, c.Greet(frameOf(wire.ConnectResponse{TimeoutMs: timeoutMs / 2, SessionID: opened}, place)), "a shorter timeout")
	require.True(t, c.Greet(greeting(110)))

	require.Equal(t, None, c.lose())
	require.True(t, bytes.HasSuffix(c.Hello(), resume.Checkpoint{Position: opened, Attached: 110}.Append(nil)))
}

func TestLongReplyWaitsUntilItIsComplete(t *testing.T) {
	read, long := watchingRead(1, wire.OpGetData, "/a"), reply(1, 101, wire.OK, make([]byte, 100_000))
	c := open(t)
	c.send(read)
	c.expect(nil, long[:50_000])
	require.Greater(t, c.shared.bytes, 50_000)
	c.moveOn()
	c.expect(nil, caughtUp(100))
	require.Equal(t, read, c.Unsent())
	c.pass(long)
	c.Space()
	require.Less(t, c.shared.bytes, 1000)
}

func TestLongFramesReturnTheirBuffersAfterUse(t *testing.T) {
	value := strings.Repeat("x", 100_000)
	c := open(t)
	c.send(write(1, value))
	c.NoteSent()
	c.pass(reply(1, 101, wire.OK, []byte(value)))
	c.Space()
	require.Equal(t, 2, c.pool.returned)
	require.Zero(t, c.shared.bytes)

	c.FromClient(write(2, value), 0)
	beingSent := c.Unsent()
	c.pass(ok(2, 102))
	c.Space()
	require.Equal(t, write(2, value), beingSent)
}

func TestLongReplyWithoutMemoryIsPassedOnAsItArrives(t *testing.T) {
	long := reply(1, 101, wire.OK, make([]byte, 100_000))
	for arrived, why := range map[int]Reason{50_000: Interrupted, len(long): None} {
		c := open(t)
		c.shared.limit = 10_000
		c.send(request(1, wire.OpGetData, (&wire.PathWatchRequest{Path: []byte("/a")}).Append(nil)))
		c.pass(long[:arrived])
		require.Equal(t, why, c.lose())
	}
}

func TestUnansweredRequestsAreBounded(t *testing.T) {
	c := open(t)
	long := write(1, strings.Repeat("x", 1<<20))
	c.send(long, long, long, long)
	n, waits := c.FromClient(long, 0)
	require.Zero(t, n)
	require.True(t, waits)
	c.pass(ok(1, 101))
	c.send(long)
}

func TestExceededQuotaDoesNotKeepAClientAtItsServer(t *testing.T) {
	c := open(t)
	c.send(write(1, ""))
	c.pass(reply(1, 101, wire.ErrQuotaExceeded, nil))
	require.Equal(t, None, c.lose())
}

func TestPipelinedWriteNeverShowsInAnEarlierRead(t *testing.T) {
	c := open(t)
	c.options.PipelineWrites = true
	both := slices.Concat(watchingRead(1, wire.OpGetData, "/a"), write(2, "b"))
	c.send(both)
	c.moveOn()
	c.expect(nil, caughtUp(110))
	require.Equal(t, both, c.Unsent(), "the write was not carried out")

	c.moveOn()
	got, end := c.receive(receipt(111, "b", ""))
	require.Empty(t, got)
	require.Equal(t, OutOfStep, end)
}
