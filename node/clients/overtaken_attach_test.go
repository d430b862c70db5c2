package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// An attach moves a session to a connection. The leader refuses it with RefusedOvertaken if another attach of that session
// came first, without this server knowing of it. A client must never get that refusal as an answer, because it would
// conclude that its session has expired.
func TestOvertakenAttachIsRepeatedWhileAwaited(t *testing.T) {
	for _, test := range []struct {
		name     string
		waited   time.Duration
		hungUp   bool
		repeated bool
	}{
		{name: "the client waits", repeated: true},
		{name: "it has hung up", hungUp: true},
		{name: "it may have given up", waited: 2 * leaderWaitMax},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := newServer(t)
			first, second := server.dial(), server.dial()
			session := first.connect(wire.ConnectResponse{})
			second.requestSession(session)
			attach, _, ok := tree.CutFramed(server.submits)
			if !ok {
				t.Fatal("no attach was submitted")
			}

			server.submits = tree.Frame(nil, tree.Refuse(attach, tree.RefusedOvertaken))
			server.now += test.waited
			second.hungUp = test.hungUp
			server.settle()

			if first.writeClosed != test.repeated {
				t.Errorf("the session's other connection has ended: %t, want %t", first.writeClosed, test.repeated)
			}
			if !test.repeated {
				if ended := second.writeClosed || second.closed; !ended || len(second.out) > 0 {
					t.Errorf("the connection has ended: %t, after %d bytes; want its end without an answer", ended, len(second.out))
				}
				return
			}
			if got := second.readConnectResponse().SessionID; got != session.SessionID {
				t.Errorf("the client got session %x, want %x", got, session.SessionID)
			}
			if got := second.call(wire.OpCreate, create("/a", 1)); got != "0" {
				t.Errorf("its first write fails with error %s", got)
			}
		})
	}
}
