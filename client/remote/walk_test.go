package remote

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestWalkAsksOnlyForWhatPagesLack(t *testing.T) {
	var requests atomic.Int32
	c, err := client.Dial(t.Context(), client.Options{
		Servers:   []string{embedded.Start(t)},
		OnRequest: func(context.Context, client.RequestInfo) { requests.Add(1) },
	})
	require.NoError(t, err)
	defer Close(c)
	const denied, withData, last = "/w/00200", "/w/00300", "/w/x"
	paths := []string{"/w", "/w/00100/a", last}
	for i := range pageChildrenMax + 100 {
		paths = append(paths, fmt.Sprintf("/w/%05d", i))
	}
	slices.Sort(paths)
	for batch := range slices.Chunk(paths, 1000) {
		var ops client.Ops
		for _, path := range batch {
			ops.Create(path, []byte(path), client.CreateOptions{})
		}
		_, err := c.Multi(t.Context(), &ops)
		require.NoError(t, err)
	}
	_, err = c.SetACL(t.Context(), denied, []client.ACL{{Perms: client.PermAdmin, ID: client.OpenACL()[0].ID}}, client.AnyVersion)
	require.NoError(t, err)

	for levels, want := range map[int][]string{0: paths, 1: paths[:1], 2: slices.Concat(paths[:102], paths[103:])} {
		requests.Store(0)
		var visited []string
		scope := Scope{Levels: levels, WithData: func(path string) bool { return path == withData }}
		require.NoError(t, Walk(t.Context(), c, "/w", scope, func(n *Node) error {
			visited = append(visited, n.Path)
			require.Equal(t, strings.Count(n.Path, "/")-1, n.Depth, n.Path)
			require.Equal(t, n.Path == last || n.Depth == 2, n.Last, n.Path)
			require.Equal(t, n.Path == denied, n.Denied, n.Path)
			require.Equal(t, n.Path == withData, string(n.Data) == n.Path, n.Path)
			require.True(t, n.NoStat || int(n.Stat.DataLength) == len(n.Path), n.Path)
			return nil
		}))
		require.Equal(t, want, visited)
		require.Less(t, requests.Load(), int32(15))
	}
}
