package client_test

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// interceptedConn shows each write to a function before it is sent.
type interceptedConn struct {
	net.Conn
	beforeWrite func(frame []byte)
}

func (c interceptedConn) Write(p []byte) (int, error) {
	c.beforeWrite(p)
	return c.Conn.Write(p)
}

func TestPutOverwritesAZnodeThatIsCreatedMeanwhile(t *testing.T) {
	server := clienttest.New()
	t.Cleanup(server.Close)
	servers := []string{"localhost:2181"}
	rival := dialNode(t, client.Options{Servers: servers, Dialer: server.Dial})
	var once sync.Once
	createFirst := func(frame []byte) {
		if !bytes.Contains(frame, []byte("anyone")) { // of Put's requests, only the create has an ACL
			return
		}
		once.Do(func() {
			_, err := rival.Create(t.Context(), "/contested", []byte("rival"), client.CreateOptions{})
			assert.NoError(t, err)
		})
	}
	c := dialNode(t, client.Options{Servers: servers, Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := server.Dial(ctx, network, address)
		return interceptedConn{conn, createFirst}, err
	}})

	stat, err := c.Put(t.Context(), "/contested", []byte("own"), client.CreateOptions{})
	require.NoError(t, err)
	require.EqualValues(t, 1, stat.Version)
	data, _ := server.Data("/contested")
	require.Equal(t, "own", data)
}
