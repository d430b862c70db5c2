package remote

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestClientPortsOnLoopback: with ;127.0.0.1:12181 in each server line, that address says nothing about the other members.
func TestClientPortsOnLoopback(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	self := wire.ServerStatus{Number: 1, Mode: "follower", Leader: 2, Members: []string{
		"server.1=a:2888:3888:participant;127.0.0.1:12181", "server.2=b:2888:3888:participant;127.0.0.1:12181"}}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			word := make([]byte, 4)
			if _, _ = io.ReadFull(c, word); string(word) == "srvr" {
				_, _ = io.WriteString(c, "Mode: follower\n")
			}
			_, _ = json.NewEncoder(c).Encode(self), c.Close()
		}
	}()
	asker := Asker{Timeout: time.Minute}
	servers := asker.WithMembers(t.Context(), []diagnosis.Server{asker.Server(t.Context(), l.Addr().String())}, nil)
	if len(servers) != 1 {
		t.Errorf("it has asked %+v", servers)
	}
	if got := LeaderOutOfReach(servers); got != 2 {
		t.Errorf("server %d leads", got)
	}
}

// A standalone server may listen where the machine's settings expect a member.
func TestStatusKeepsAnotherServerApartFromTheTable(t *testing.T) {
	table := []diagnosis.Server{{ID: 1, Address: "127.0.0.1:2181"}, {ID: 2, Address: "127.0.0.1:2182"}}
	asker := Asker{Timeout: time.Minute, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, io.EOF }}
	own := diagnosis.Server{ID: 1, Address: "localhost:2181", Role: role.Standalone, Self: &diagnosis.Self{}}
	if servers := asker.WithMembers(t.Context(), []diagnosis.Server{own}, table); len(servers) != 1 {
		t.Errorf("it has asked %+v", servers)
	}
}

func TestFollowersAreBelievedAboutALeaderThatHangsUp(t *testing.T) {
	follower := diagnosis.Server{ID: 1, Role: role.Follower, Self: &diagnosis.Self{Leader: 2}}
	for cause, want := range map[error]string{
		errHungUp:            "server 2 leads, but cannot be reached from here",
		syscall.ECONNREFUSED: "no server leads",
	} {
		leader := diagnosis.Server{ID: 2, Role: diagnosis.Down, Failure: new(failureOf(cause))}
		require.ErrorContains(t, Outage([]diagnosis.Server{follower, leader}), want)
	}
}
