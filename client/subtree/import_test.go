package subtree_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// importAll imports an export at /app, and returns how many changes it has made.
func (f fixture) importAll(export string) (made int, _ error) {
	im := subtree.Import{Client: f.zk, Root: "/app", AcceptHiddenDigests: true}
	err := im.CompareBatches(f.Context(), strings.NewReader(export), func(changes []*subtree.Change) error {
		return im.Apply(f.Context(), changes, func(*subtree.Change) { made++ })
	})
	return made, errors.Join(err, im.Finish(f.Context()), im.Incomplete())
}

func TestImportOfHiddenDigestsFailsAndCanBeDeleted(t *testing.T) {
	f := start(t)
	_, err := f.importAll(`{"path":"/","acl":["digest:owner:x:cdrwa","world:anyone:r"]} {"path":"/child"}`)
	require.ErrorIs(t, err, client.ErrNoAuth)
	f.remove("/app")
}

// lossyConn breaks in place of the first answer that names /app.
type lossyConn struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if bytes.Contains(p[:n], []byte("/app")) && !c.lost.Swap(true) {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func TestImportOfUnreadableNodesSurvivesALostAnswer(t *testing.T) {
	for export, nodes := range map[string]int{
		`{"path":"/","acl":["digest:owner:hash=:cdrwa"]}`:               1,
		`{"path":"/"} {"path":"/a","acl":["digest:owner:hash=:cdrwa"]}`: 2,
	} {
		var lost atomic.Bool
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := client.DefaultDialer(ctx, network, address)
			return lossyConn{conn, &lost}, err
		}
		zk, err := client.Dial(t.Context(), client.Options{Servers: []string{embedded.Start(t)}, Dialer: dial})
		require.NoError(t, err)
		t.Cleanup(func() { _ = zk.Close(t.Context()) })

		made, err := fixture{t, zk}.importAll(export)
		require.NoError(t, err)
		require.True(t, lost.Load())
		require.Equal(t, nodes, made)
	}
}
