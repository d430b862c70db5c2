package events

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// CanReplayAfter reports whether a replay can give a session all events after z. The state is locked.
func (f *Feed) CanReplayAfter(session uint64, z zxid.Zxid) bool {
	t := f.hub.state.Current().Tree
	began, exists := t.SessionBeginning(session)
	return exists && began <= z && f.historyCovers(z) && t.HasEvents(tree.Absence{Since: z})
}

// QueueMissedEventsAndReplies adds missed events to the output of a connection that a sidecar resumes. It also copies the receipts into
// the output, which are the replies to the writes of the previous connection. Like any reply, each receipt is placed
// after the events of its transaction.
func (f *Feed) QueueMissedEventsAndReplies(missed *tree.MissedEvents, receipts [][]byte) {
	c := &replayCursor{MissedEvents: missed, feed: f, receipts: slices.Concat(receipts...)}
	f.out.AddSource(c, missed.Bytes()+len(c.receipts), nil)
}

// appendReceiptsBefore moves the receipts of the transactions before z to dst.
func (c *replayCursor) appendReceiptsBefore(dst []byte, z int64) []byte {
	for len(c.receipts) > 0 {
		frame := c.receipts[:wire.FrameHeaderBytes+binary.BigEndian.Uint32(c.receipts)]
		var header wire.ReplyHeader
		r := wire.NewReader(frame[wire.FrameHeaderBytes:])
		header.Decode(&r)
		if header.Zxid >= z {
			break
		}
		dst = append(dst, frame...)
		c.receipts = c.receipts[len(frame):]
	}
	return dst
}
