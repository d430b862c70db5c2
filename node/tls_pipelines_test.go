package node

import (
	"bytes"
	"fmt"
	"net"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestPipelinedReadsWithTLS: on a server with many connections, pipelined reads need a turn. With TLS, another goroutine then sends
// the replies, and needs a permit to encrypt them.
func TestPipelinedReadsWithTLS(t *testing.T) {
	t.Parallel()
	const (
		idleClients = 520 // pipelines need turns above 512 connections
		readers     = 16
		reads       = 300 // enough for several turns
	)
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, allowPatientSessions, func(o *Options) {
		o.FS, o.DataDir = vfs.NewMemory(), "/data"
		o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0"}
	})
	c.awaitServing()
	n := c.nodes[0]
	value := bytes.Repeat([]byte("v"), 1000)
	_, err := c.dial(client.Options{}).Create(t.Context(), "/a", value, client.CreateOptions{})
	require.NoError(t, err)
	for range idleClients {
		startRawSession(t, n.ConnectInternal())
	}
	var sessions []*rawclient.Conn
	for range readers {
		nc, err := certs.Dial(t.Context(), "tcp", n.SecureAddr().String())
		require.NoError(t, err)
		sessions = append(sessions, startRawSession(t, nc))
	}

	var all sync.WaitGroup
	for i, session := range sessions {
		all.Go(func() {
			if err := readPipelined(session, reads, "/a", value); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	all.Wait()

	// The connections must stay open, because closing one drops its count and would hide a leak.
	processes.Eventually(t, "no output counts as unread", func() bool { return unreadBytes(n) == 0 })
	if left := n.clients.ConnectionCount(); left < idleClients+readers {
		t.Errorf("only %d connections are still open, want all", left)
	}
}

// startRawSession starts a session on nc, and closes nc when the test ends.
func startRawSession(t *testing.T, nc net.Conn) *rawclient.Conn {
	t.Helper()
	t.Cleanup(func() { _ = nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(patientMs * time.Millisecond))
	session := rawclient.New(nc, rawclient.BufferMin)
	_, err := session.Connect(&wire.ConnectRequest{TimeoutMs: patientMs, Password: make([]byte, wire.PasswordBytes)})
	require.NoError(t, err)
	return session
}

// readPipelined sends all reads at once, and checks the order and the values of their replies.
func readPipelined(session *rawclient.Conn, reads int32, path string, value []byte) error {
	var requests []byte
	for xid := int32(1); xid <= reads; xid++ {
		requests = rawclient.AppendRequest(requests, xid, wire.OpGetData, &wire.PathWatchRequest{Path: []byte(path)})
	}
	go func() { _, _ = session.Write(requests) }() // a failure shows below
	for xid := int32(1); xid <= reads; xid++ {
		header, body, err := session.Reply()
		if err != nil {
			return fmt.Errorf("reply %d: %w", xid, err)
		}
		if header.Xid != xid || header.Err != wire.OK || !bytes.Contains(body, value) {
			return fmt.Errorf("reply %d has the header %+v and %d bytes, want its xid and the value", xid, header, len(body))
		}
	}
	return nil
}

// unreadBytes returns how much output the server counts as unread. It uses reflection, because no method or metric reports that.
func unreadBytes(n *Node) int64 {
	memory := reflect.ValueOf(n.clients).Elem().FieldByName("unread")
	accessible := reflect.NewAt(memory.Type().Elem(), memory.UnsafePointer()).Interface()
	return accessible.(interface{ Bytes() int64 }).Bytes()
}
