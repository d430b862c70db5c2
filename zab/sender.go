package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Sender returns the server and the data directory at the other end of a link; 0 if the link is no longer in use.
func (c *Core) Sender(id LinkID) (zxid.ServerID, Incarnation) {
	if l := c.link(id); l != nil {
		return l.peer, l.incarnation
	}
	return 0, Incarnation{}
}
