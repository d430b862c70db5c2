package operate

import (
	"encoding/json"
	"io"
	"net"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnosis"
	"github.com/zabkeeper/zabkeeper/server/remote"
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
			word := make([]byte, 4)
			if _, _ = io.ReadFull(c, word); string(word) == "srvr" {
				_, _ = io.WriteString(c, "Mode: follower\n")
			}
			_, _ = json.NewEncoder(c).Encode(self), c.Close()
		}
	}()
	asker := remote.Asker{Timeout: time.Minute}
	servers := withOthers(t.Context(), asker, []diagnosis.Server{asker.Server(t.Context(), l.Addr().String())}, nil)
	if len(servers) != 1 {
		t.Errorf("it has asked %+v", servers)
	}
	if got := leaderOutOfReach(servers); got != 2 {
		t.Errorf("server %d leads", got)
	}
}
