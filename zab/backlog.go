package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// backlog describes the records that the core has delivered, but its caller has not applied. Its zero value
// says that there are none.
type backlog struct {
	applied zxid.Zxid // the last record that the caller has applied
	bytes   int       // the size of the records that wait
}

// backlogWindows is the size of a full backlog, in follower windows.
const backlogWindows = 4

// SetBacklog reports the last record that the caller has applied, and the bytes of the delivered records that it has
// not applied yet. While that backlog is too large, a leader proposes nothing, and a follower acknowledges nothing, so
// that it receives at most one more window of records (rule bounded-backlog). A caller that applies records at once
// need not call it.
func (c *Core) SetBacklog(applied zxid.Zxid, bytes int) {
	wasFull := c.backlogFull()
	c.backlog = backlog{applied: applied, bytes: bytes}
	if wasFull && c.role == Following {
		c.acknowledge()
	}
	if wasFull && c.phase == Pull {
		c.acknowledgeToDonor()
	}
}

func (c *Core) backlogFull() bool { return c.backlog.bytes >= backlogWindows*c.opt.WindowBytes }

// applied returns the last record that the caller's clients can see.
func (c *Core) applied() zxid.Zxid {
	if c.backlog.bytes == 0 {
		return c.delivered
	}
	return c.backlog.applied
}
