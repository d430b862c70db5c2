package peer

import (
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// dialTimes decides how long a dial may take (rule retries-wait-longer).
type dialTimes struct {
	mu sync.Mutex
	to map[zxid.ServerID]dialTime
}

type dialTime struct {
	took     time.Duration // the last dial that succeeded
	timeouts int           // since then
}

// dialDoublings is how often the timeout doubles before it starts over. It does not stay long, because a dial that began
// during a partition may notice the end of the partition only seconds later.
const dialDoublings = 2

// allowance returns what the distance to a server adds to a timeout.
func (d *dialTimes) allowance(id zxid.ServerID) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return 2 * min(d.to[id].took, dialTimeout)
}

func (d *dialTimes) timeout(id zxid.ServerID) time.Duration {
	allowance := d.allowance(id)
	d.mu.Lock()
	defer d.mu.Unlock()
	return dialTimeout<<(d.to[id].timeouts%(dialDoublings+1)) + allowance
}

// note records how long a dial took, and whether it succeeded.
func (d *dialTimes) note(id zxid.ServerID, took time.Duration, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to == nil {
		d.to = make(map[zxid.ServerID]dialTime)
	}
	if last := d.to[id]; err == nil {
		d.to[id] = dialTime{took: took}
	} else if took >= dialTimeout {
		d.to[id] = dialTime{took: last.took, timeouts: last.timeouts + 1}
	}
}
