package subtree_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
)

func TestCounterStepsAreAnnouncedAndLimited(t *testing.T) {
	f := start(t)
	var announced []string
	counters := subtree.Counters{Announce: func(message string) { announced = append(announced, message) }}
	im := subtree.Import{Client: f.zk, Root: "/q", Counters: counters}
	export := strings.NewReader(`{"path":"/"} {"path":"/job-0000010001"}`)
	require.NoError(t, im.CompareBatches(t.Context(), export, func(changes []*subtree.Change) error {
		return im.Apply(t.Context(), changes, func(*subtree.Change) {})
	}))
	require.NoError(t, im.Counters.Raise(t.Context(), f.zk, func(err error) { t.Error(err) }))

	paths := []string{"/q", "/q/job-0000010001"}
	done, err := subtree.CopyWithCounters(t.Context(), f.zk, paths, "/exact", nil, counters)
	require.NoError(t, err)
	require.Empty(t, done.Warnings)

	counters.StepsMax = 10_000
	done, err = subtree.CopyWithCounters(t.Context(), f.zk, paths, "/lower", nil, counters)
	require.NoError(t, err)
	require.Contains(t, strings.Join(done.Warnings, "\n"), "will sort before the copied ones")
	require.Equal(t, "/lower/job-0000000001", f.create("/lower/job-", "", client.ModePersistentSequential))

	require.Len(t, announced, 2)
	for _, message := range announced {
		require.Contains(t, message, "20002 writes follow")
	}
}

// observedConn shows each answer to a test before the client gets it.
type observedConn struct {
	net.Conn
	observe func(answer []byte)
}

func (c observedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.observe(p[:n])
	return n, err
}

func TestCopyReadsAReplacedZnodeAgain(t *testing.T) {
	f := start(t)
	f.create("/app/current", "old value", client.ModePersistent)
	const oldAddress = "192.0.2.1" // marks the first reply about the znode
	oldACL := append(client.OpenACL(), client.ACL{Perms: client.PermRead, ID: client.ID{Scheme: "ip", ID: oldAddress}})
	_, err := f.zk.SetACL(t.Context(), "/app/current", oldACL, client.AnyVersion)
	require.NoError(t, err)
	replace := sync.OnceFunc(func() {
		o := client.CreateOptions{Mode: client.ModeContainer, ACL: client.ReadACL()}
		_, err := f.zk.Multi(t.Context(), new(client.Ops).Delete("/app/current", 0).Create("/app/current", []byte("new"), o))
		assert.NoError(t, err)
	})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := client.DefaultDialer(ctx, network, address)
		return observedConn{conn, func(answer []byte) {
			if bytes.Contains(answer, []byte(oldAddress)) {
				replace()
			}
		}}, err
	}
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{f.zk.Server()}, Dialer: dial})
	require.NoError(t, err)
	defer zk.Close(t.Context())

	done, err := subtree.Copy(t.Context(), zk, []string{"/app", "/app/current"}, "/copy", nil, nil)
	require.NoError(t, err)
	require.Equal(t, f.export("/app/current"), f.export("/copy/current"))
	f.wantKind("/copy/current", client.ModeContainer, 0)
	require.Contains(t, strings.Join(done.Warnings, "\n"), "(/copy/current) can disappear")
}
