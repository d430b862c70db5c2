package faults

import (
	"context"
	"fmt"
	"io"
	"log"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// silent drops what go-zookeeper logs.
var silent = log.New(io.Discard, "", 0)

// writers use go-zookeeper, which shares no code with the servers.
type writers struct {
	t           *testing.T
	connections []*zk.Conn
	all         []*writes.Writer
}

const writersPerConnection = 8

func connect(t *testing.T, addresses ...string) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(addresses, 10*time.Second, zk.WithLogger(silent))
	require.NoError(t, err)
	return conn
}

// goZooKeeperSession lets a writes.Writer use go-zookeeper.
type goZooKeeperSession struct{ conn *zk.Conn }

func (s goZooKeeperSession) Create(_ context.Context, path string, data []byte, o client.CreateOptions) (string, error) {
	return s.conn.Create(path, data, int32(o.Mode), zk.WorldACL(zk.PermAll))
}

// startWriters starts writers with several connections.
func startWriters(t *testing.T, cluster *processes.Cluster, connections int) *writers {
	t.Helper()
	w := &writers{t: t}
	for i := range connections {
		conn := connect(t, cluster.Addresses()...)
		t.Cleanup(conn.Close)
		w.connections = append(w.connections, conn)
		for j := range writersPerConnection {
			parent := fmt.Sprintf("/writer-%d-%d", i, j)
			_, err := conn.Create(parent, nil, 0, zk.WorldACL(zk.PermAll))
			require.NoError(t, err)
			writer := writes.Start(t, goZooKeeperSession{conn}, parent+"/", 0)
			writer.Await(1)
			w.all = append(w.all, writer)
		}
	}
	return w
}

// answered returns how many writes the servers have acknowledged so far.
func (w *writers) answered() (n int) {
	for _, writer := range w.all {
		n += len(writer.Acknowledged())
	}
	return n
}

// newest returns the last acknowledged znode of every writer.
func (w *writers) newest() (paths []string) {
	for _, writer := range w.all {
		acknowledged := writer.Acknowledged()
		paths = append(paths, acknowledged[len(acknowledged)-1])
	}
	return paths
}

// finish stops the writers, and checks that every server has all acknowledged writes.
func (w *writers) finish(c *processes.Cluster) {
	w.t.Helper()
	writes.CheckServers(w.t, c.Servers, w.all...)
	for _, conn := range w.connections {
		conn.Close()
	}
}
