package node

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/engine"
)

// Drain prepares the server for Close, so that no client is left in doubt about a write. It refuses new clients,
// transfers the leadership, and disconnects each client after its last reply. It takes a few seconds at most.
func (n *Node) Drain() {
	n.drainOnce.Do(func() {
		n.drainBegan = time.Now()
		done := make(chan struct{})
		n.engine.Drain(func(bool) { close(done) })
		select {
		case <-done:
		case <-n.stop:
		case <-time.After(engine.DrainMax + 10*engine.TickEvery):
			n.log.Warn().Msg("stopping before all clients have their answers, because the event loop does not respond")
		}
	})
}
