package standin

import (
	"math"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Numbering translates the server numbers in all messages from and to ZooKeepers. An ensemble can have a server 0, but
// in zabkeeper, 0 means no server.
type Numbering struct {
	Zero zxid.ServerID // the server that ZooKeepers call 0; 0 if there is none
}

// Theirs returns the number by which ZooKeepers know a server.
func (n Numbering) Theirs(id zxid.ServerID) int64 {
	if id == n.Zero {
		return 0
	}
	return int64(id)
}

// Ours is the inverse of Theirs. It returns 0 for a number that no member can have, such as the one that observers put
// into their votes.
func (n Numbering) Ours(number int64) zxid.ServerID {
	switch {
	case number == 0:
		return n.Zero
	case number < 0 || number > math.MaxUint32:
		return 0
	}
	return zxid.ServerID(number)
}
