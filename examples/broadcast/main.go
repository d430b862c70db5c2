// Command broadcast shows Zab and the bully election alone, with the packages zab and election.
// Three servers replicate a shopping list, and survive the crash of their leader:
//
//	go run ./examples/broadcast
//
// Read this file for the story, and server.go for all that a server does. The other files only
// imitate its surroundings, in one goroutine, so that every run is the same: cluster.go has the
// clock, network.go the messages, and disk.go the log. trace.go prints the messages.
//
// A real server needs more, which node/replica and node/engine add:
//
//   - Clients and sessions. Here only the leader takes writes, and nobody reads.
//   - Snapshots. Here the whole log stays in memory, and a restart applies all of it again.
//   - Changes of the members, and the identity of each data directory.
//   - Limits on what waits for a slow disk or network, and timeouts that follow the distance.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/zabkeeper/zabkeeper/zab"
)

// second is enough time for an election, and for a server to catch up.
const second zab.Millis = 1000

func main() { tell(os.Stdout) }

func tell(out io.Writer) {
	t := &trace{out: out}
	c := newCluster(3, 1, t.record)
	_, _ = fmt.Fprintln(out, "Each line is a message: sender -> receiver (epoch,counter) name, meaning.")

	t.section("Three empty servers elect a leader. They rank by log, then by number.")
	c.run(second)

	t.section("The leader broadcasts the write \"bread\".")
	first := c.leader()
	first.propose("bread")
	c.run(second)

	t.section("It writes \"cake\" to its own disk, but crashes before any follower has it.")
	c.network.isolate(first.id)
	first.propose("cake")
	c.run(2 * tick)
	c.crash(first.id)

	t.section("The other two lose their connections, and elect a leader for a new epoch.")
	c.run(second)

	t.section("The new leader broadcasts the write \"milk\".")
	c.leader().propose("milk")
	c.run(second)

	t.section("The old leader restarts with \"cake\" in its log. Heartbeats tell it who leads.")
	c.start(first.id)
	c.run(second)

	t.section("All have applied the same writes. \"cake\" was never committed, so it may go.")
	for _, m := range c.machines {
		_, _ = fmt.Fprintf(out, "  server %d: %v\n", m.server.id, m.server.list)
	}
}
