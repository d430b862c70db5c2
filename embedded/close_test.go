package embedded_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

// TestCloseKeepsExactlyTheAcknowledgedWrites closes a server under load. It must then have exactly the writes that were acknowledged.
func TestCloseKeepsExactlyTheAcknowledgedWrites(t *testing.T) {
	dir := t.TempDir()
	open := func() (*embedded.Server, *zk.Conn) {
		s, err := embedded.New(embedded.Options{Dir: dir})
		require.NoError(t, err)
		conn, _, err := zk.Connect([]string{s.Address()}, 30*time.Second, zk.WithLogInfo(false))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close(); _ = s.Close() })
		return s, conn
	}
	s, conn := open()
	var acknowledged atomic.Int32
	var writers sync.WaitGroup
	closed := make(chan error, 1)
	for range 20 {
		writers.Go(func() {
			for _, err := conn.Set("/", nil, -1); err == nil; _, err = conn.Set("/", nil, -1) {
				if acknowledged.Add(1) == 100 {
					go func() { closed <- s.Close() }()
				}
			}
		})
	}
	if writers.Wait(); acknowledged.Load() < 100 {
		t.Fatalf("only %d writes succeeded", acknowledged.Load())
	}
	require.NoError(t, <-closed)
	_, conn = open()
	if _, stat, err := conn.Get("/"); err != nil || stat.Version != acknowledged.Load() {
		t.Errorf("%d writes were acknowledged, but the server has %+v, %v", acknowledged.Load(), stat, err)
	}
}
