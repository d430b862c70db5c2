package client

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newWatchingClient returns a client without a connection, which has a watch that asks for replays.
func newWatchingClient() *Client {
	c := &Client{}
	c.watches.init(1)
	s := newSink("/", 1)
	s.replays = true
	c.watches.tables[watchRecursive]["/"] = []*sink{s}
	return c
}

func asksForEventsAfter(req *request, zxid int64) bool {
	return bytes.HasSuffix(req.frame, watchreplay.Append(nil, zxid))
}

// Without replies, a new watch would get events from before its time. Without pings, a quiet client would fall out of the history.
func TestRepliesAndPingsAdvanceThePosition(t *testing.T) {
	for name, xid := range map[string]int32{"reply": 1, "ping": wire.XidPing} {
		c := newWatchingClient()
		c.sent.push(&request{xid: 1})
		require.NoError(t, c.receive(wire.ReplyHeader{Xid: xid, Zxid: 20}.Append(nil)))
		if renewal := c.initialRequests("a:1")[0]; !asksForEventsAfter(renewal, 20) {
			t.Errorf("after a %s with zxid 20, the renewal is %x", name, renewal.frame)
		}
	}
}

func TestSeveralPacketsAskForNoReplay(t *testing.T) {
	c := newWatchingClient()
	c.watches.advanceToReply(20)
	for i := range 2 * setWatchesBytesMax / 1000 {
		path := fmt.Sprintf("/%0999d", i)
		c.watches.tables[watchData][path] = []*sink{newSink(path, 1)}
	}
	for i, renewal := range c.initialRequests("a:1") {
		if !asksForEventsAfter(renewal, 0) {
			t.Errorf("packet %d asks for events", i)
		}
	}
}

// After a rollback of the disks, a server uses zxids again for other transactions.
func TestResyncForgetsEarlierEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchedRoot(100)
		w.created(12, "/a")
		w.reconnect(1)
		w.endRenewal(nil)
		if w.completeThrough != 0 {
			t.Errorf("after EventResync, the position is still %d", w.completeThrough)
		}
		w.created(12, "/b")
		expectEvents(t, w.replayed, "/a resync /b")
	})
}
