package compatibility

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	goclient "github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestExtensionsAgainstZooKeeper checks that the client library finds out that ZooKeeper has no extensions
// without losing its connection, returns ErrUnsupported, and falls back where it can.
func TestExtensionsAgainstZooKeeper(t *testing.T) {
	server, ctx := New(t, ZooKeeper, Configuration{}), t.Context()
	conn := processes.Connect(t, goclient.Options{Servers: []string{server.Address}})
	if set, err := conn.Extensions(ctx); set != 0 || err != nil {
		t.Errorf("extensions: got %b, %v, want none", set, err)
	}
	_, err := conn.Create(ctx, "/x", nil, goclient.CreateOptions{})
	require.NoError(t, err)
	var want []string
	for i := range 30 {
		want = append(want, fmt.Sprintf("n%02d", i))
		_, err := conn.Create(ctx, "/x/"+want[i], []byte("data"), goclient.CreateOptions{})
		require.NoError(t, err)
	}
	session := conn.SessionID()
	_, _, get := conn.Linearizable().Get(ctx, "/x")
	_, parents := conn.Create(ctx, "/y/z", nil, goclient.CreateOptions{Parents: true})
	_, recursive := conn.DeleteRecursive(ctx, "/x", goclient.AnyVersion, 0)
	_, multi := conn.Multi(ctx, new(goclient.Ops).Check("/x", 0).CheckNotExists("/y"))
	for i, err := range []error{get, parents, recursive, multi} {
		if !errors.Is(err, goclient.ErrUnsupported) {
			t.Errorf("call %d: got %v, want %v", i, err, goclient.ErrUnsupported)
		}
	}
	var got []string
	for child, err := range conn.AllChildren(ctx, "/x", goclient.PageOptions{Limit: 7, Stats: true}) {
		if err != nil || child.Stat.DataLength != 4 {
			t.Fatalf("got %+v, %v", child, err)
		}
		got = append(got, child.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("pages: got %v, want %v", got, want)
	}
	if done, err := conn.DeleteAll(ctx, "/x", 0); err != nil || done != (goclient.Deleted{Nodes: 31}) {
		t.Errorf("delete all: got %+v, %v", done, err)
	}
	if conn.SessionID() != session || conn.State() != goclient.StateConnected {
		t.Errorf("got session 0x%x, %v, want 0x%x and connected", conn.SessionID(), conn.State(), session)
	}
	// Without extensions the client itself enforces its limit for replies.
	limited := processes.Connect(t, goclient.Options{Servers: []string{server.Address}, ReplyBytesMax: wire.ReplyLimitMin})
	if _, _, err := limited.Get(ctx, "/"); err != nil {
		t.Errorf("with a limit for replies: %v", err)
	}
}

// TestZooKeeperHangsUpOnExtensions shows why a client must first ask which extensions a server has.
func TestZooKeeperHangsUpOnExtensions(t *testing.T) {
	s := New(t, ZooKeeper, Configuration{})
	u := connect(t, s)
	req := wire.ListPageRequest{Path: []byte("/")}
	equal(t, "listPage", u.do(wire.OpListPage, req.Append(nil)).Err, wire.ErrUnimplemented)
	u.wantClosed()
	equal(t, "the question", connect(t, s).read(wire.OpGetData, wire.PathExtensions, false), wire.ErrNoNode)
}

// TestExtensionsAreHidden checks that the node with the names of the extensions is in no list and no count.
func TestExtensionsAreHidden(t *testing.T) {
	s := New(t, Zabkeeper, Configuration{})
	u := connect(t, s)
	equal(t, "children", u.children("/zookeeper"), []string{"config", "quota"})
	equal(t, "stat", u.stat("/zookeeper"), wire.Stat{Cversion: -2, NumChildren: 2})
	r := wire.NewReader(u.do(wire.OpGetAllChildrenNumber, pathRecord("/")).Body)
	equal(t, "nodes", r.Int(), 3)
	data, stat := u.get(wire.PathExtensions)
	equal(t, "extensions", wire.ParseExtensions(data).Has(goclient.ExtListPage|goclient.ExtLinearizable), true)
	equal(t, "stat of the extensions", stat, wire.Stat{DataLength: int32(len(data))})
}
