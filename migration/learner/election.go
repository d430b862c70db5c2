package learner

import (
	"context"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// A Fence makes its own voters the only members of the ensemble. If the leader crashes before it commits that
// change, a server that has the change in its log can only become leader with votes of the new members too. So the
// Fence's voters take part in elections. They echo every vote that they receive, so the servers agree on the one
// with the newest log.

const (
	electionVersion = -65536
	electionPause   = 100 * time.Millisecond
)

// joinElections exchanges votes with one server until ctx ends. It tries the server's addresses one at a time, because
// the server accepts only one connection from each voter.
func (v *voter) joinElections(ctx context.Context, addresses []string) {
	for i := 0; ctx.Err() == nil; i++ {
		if conn, err := v.dial(ctx, addresses[i%len(addresses)]); err == nil {
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			v.echoVotes(conn)
			stop()
			_ = conn.Close()
		}
		wait.For(electionPause, ctx.Done())
	}
}

// echoVotes introduces the voter, and echoes every vote as its own until the connection ends.
func (v *voter) echoVotes(conn net.Conn) {
	hello := wire.AppendLong(wire.AppendLong(nil, electionVersion), v.Number)
	if _, err := conn.Write(wire.AppendString(hello, "127.0.0.1:1")); err != nil || v.logIn(conn) != nil {
		return
	}
	for {
		vote, err := zookeeper.ReadVote(conn)
		if err == nil && vote.State == zookeeper.Looking {
			// Cut off everything after the version number. ZooKeeper expects no configuration in a vote of that length.
			vote.Rest = vote.Rest[:min(4, len(vote.Rest))]
			_, err = conn.Write(vote.Append(nil))
		}
		if err != nil {
			return
		}
	}
}
