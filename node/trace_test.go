package node

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestWriteIsTracedAtAFollower follows a write at a follower through the log of that follower.
func TestWriteIsTracedAtAFollower(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	c := newCluster(t, 3, func(o *Options) {
		log, err := os.Create(filepath.Join(logs, fmt.Sprint(o.ID)))
		require.NoError(t, err)
		t.Cleanup(func() { _ = log.Close() })
		o.Log = zerolog.New(log)
	})
	c.awaitServing()
	var leader, follower int
	for i, n := range c.nodes {
		if n.engine.Role().Mode == "leader" {
			leader = i + 1
		} else {
			follower = i + 1
		}
	}
	conn := c.connect(c.opts[follower-1].ClientAddress)
	_, err := conn.Create("/private-name", []byte("private-data"), 0, zk.WorldACL(zk.PermAll))
	require.NoError(t, err)
	_, stat, err := conn.Get("/private-name")
	require.NoError(t, err)
	type message struct {
		Message                  string
		From, To, Epoch, Counter int
	}
	epoch, counter := int(stat.Czxid>>32), int(uint32(stat.Czxid))
	for _, want := range []message{
		{"follower_info", follower, leader, 0, 0},
		{"transaction_request", follower, leader, epoch, 0},
		{"transaction_proposal", leader, follower, epoch, counter},
		{"transaction_acknowledge", follower, leader, epoch, counter},
	} {
		for _, server := range []int{follower, leader} {
			processes.Eventually(t, fmt.Sprintf("server %d logs %+v", server, want), func() bool {
				text, _ := os.ReadFile(filepath.Join(logs, fmt.Sprint(server)))
				if strings.Contains(string(text), "private") {
					t.Fatalf("the log has a client's data:\n%s", text)
				}
				for line := range strings.Lines(string(text)) {
					var got message
					if json.Unmarshal([]byte(line), &got) == nil && got.Message == "follower_info" {
						got.Epoch, got.Counter = 0, 0 // the follower may have had an earlier leader
					}
					if got == want {
						return true
					}
				}
				return false
			})
		}
	}
}
