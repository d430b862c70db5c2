package node

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// leaderDelayMax is the injected delay (see Options.Faults) at which a server becomes too slow to lead. A leader with
// this delay or a longer one would stop its whole cluster, because clients would give up before their sessions begin.
// So a server that starts with such a delay leaves the leadership to another server.
const leaderDelayMax = 10 * time.Second

// slowLeaderPause is the time between two attempts to transfer the leadership.
const slowLeaderPause = 10 * time.Millisecond

// handOverLeadershipIfElected returns when this server serves as a follower, has transferred its leadership, or stops. It makes
// only one transfer: if all servers are slow, they must not pass the leadership around for ever.
func (n *Node) handOverLeadershipIfElected() {
	for wait.For(slowLeaderPause, n.stop) {
		settled := make(chan bool, 1)
		n.engine.RunInLoop(func(r *replica.Replica) {
			core := r.Core()
			if core.Serving() && core.IsLeader() {
				settled <- core.HandOver(0, "it was started with long delays")
				return
			}
			settled <- core.Serving()
		})
		select {
		case done := <-settled:
			if done {
				return
			}
		case <-n.stop:
		}
	}
}
