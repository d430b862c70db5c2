package operate

import (
	"encoding/json"
	"io"
	"net"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestClientPortsOnLoopback: with ;127.0.0.1:12181 in each server line, that address says nothing about the other members.
func TestClientPortsOnLoopback(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	self := wire.ServerStatus{Number: 1, Mode: "follower", Leader: 2, Members: []string{
		"server.1=a:2888:3888:participant;127.0.0.1:12181", "server.2=b:2888:3888:participant;127.0.0.1:12181"}}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.ReadFull(c, make([]byte, 4))
			_, _ = json.NewEncoder(c).Encode(self), c.Close()
		}
	}()
	servers := []cluster.ServerStatus{{Address: l.Addr().String(), Role: "follower"}}
	if others := otherMembers(t.Context(), servers, time.Minute); len(others) > 0 {
		t.Errorf("it would ask %+v", others)
	}
	if got := leaderOutOfReach(t.Context(), servers); got != 2 {
		t.Errorf("server %d leads", got)
	}
}
