package learner

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestTruncatedByLeader: a leader that has just committed a transaction may tell a server that has it to truncate its
// log, because it looks at an older list. Only a leader of a later epoch can have lost it.
func TestTruncatedByLeader(t *testing.T) {
	const last = 3<<32 | 7
	for _, test := range []struct {
		epoch int64
		want  error
	}{{3, context.Canceled}, {4, ErrStartAgain}} {
		got, followed := recorder{make(chan string, 10)}, make(chan error)
		ctx, stop := context.WithCancel(t.Context())
		l := new(Learner)
		leader := lead(l, test.epoch, func() { followed <- l.Follow(ctx, last, got) })
		_ = leader.send(packet{Kind: zookeeper.Truncate, Zxid: last - 1})
		if test.want == context.Canceled {
			_ = leader.send(packet{Kind: zookeeper.Proposal, Zxid: last, Data: []byte("again")})
			_ = leader.send(packet{Kind: zookeeper.Commit, Zxid: last})
			if line := <-got.lines; line != "300000007: again" {
				t.Errorf("got %q", line)
			}
			stop()
		}
		if err := <-followed; !errors.Is(err, test.want) {
			t.Errorf("epoch %d: got %v, want %v", test.epoch, err, test.want)
		}
		stop()
	}
}

// TestVoterAcknowledgesAtOnce: a leader closes the connection if a voter does not acknowledge what was proposed just
// before it was up to date.
func TestVoterAcknowledgesAtOnce(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	l := &Learner{voter: &voter{}}
	leader := lead(l, 3, func() { _ = l.Follow(ctx, 3<<32|7, l.voter) })
	_ = leader.send(packet{Kind: zookeeper.Diff, Zxid: 3<<32 | 7})
	for _, p := range []packet{{Kind: zookeeper.NewLeader, Zxid: 3 << 32}, {Kind: zookeeper.Proposal, Zxid: 3<<32 | 8}} {
		_ = leader.send(p)
		if ack, err := leader.Receive(); err != nil || ack.Kind != zookeeper.Acknowledge || ack.Zxid != p.Zxid {
			t.Errorf("the answer to 0x%x is %+v, %v", p.Zxid, ack, err)
		}
	}
}

// lead connects l to a leader of this epoch, calls follow, and returns the leader's side after the handshake.
func lead(l *Learner, epoch int64, follow func()) *Conversation {
	ours, theirs := net.Pipe()
	l.Leaders, l.Timeout = []string{"leader"}, time.Minute
	l.Dialer = func(context.Context, string, string) (net.Conn, error) { return ours, nil }
	go follow()
	leader := Answer(theirs, 10*time.Second)
	_, _ = leader.Receive()
	_ = leader.send(packet{Kind: zookeeper.LeaderInfo, Zxid: epoch << 32, Data: []byte{0, 1, 0, 0}})
	_, _ = leader.Receive()
	return leader
}
