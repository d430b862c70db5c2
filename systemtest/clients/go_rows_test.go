package clients

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// goRows exercises ZooKeeper's features with go-zookeeper, and records the results as lines of text.
type goRows struct {
	t           *testing.T
	zk, another *zk.Conn
	lines       []string
}

func (g *goRows) record(row string, what ...any) {
	g.lines = append(g.lines, row+" "+strings.TrimSpace(fmt.Sprintln(what...)))
}

// outcome is a result or an error as text.
func outcome(result any, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(result)
}

func (g *goRows) stat(s *zk.Stat, err error) string {
	if err != nil {
		return err.Error()
	}
	owner := "other"
	switch s.EphemeralOwner {
	case 0:
		owner = "none"
	case g.zk.SessionID():
		owner = "own"
	}
	return fmt.Sprintf("version=%d cversion=%d aversion=%d length=%d children=%d owner=%s new=%v", s.Version,
		s.Cversion, s.Aversion, s.DataLength, s.NumChildren, owner, s.Czxid == s.Mzxid)
}

// event waits for the event of a watch.
func (g *goRows) event(c <-chan zk.Event) string {
	g.t.Helper()
	select {
	case e := <-c:
		return e.Type.String() + " " + e.Path
	case <-time.After(20 * time.Second):
		g.t.Fatal("no event after 20 s")
		return ""
	}
}

const goRoot = "/gorows"

func (g *goRows) nodes() {
	open := zk.WorldACL(zk.PermAll)
	create := func(path string, flags int32) string {
		return outcome(g.zk.Create(goRoot+path, []byte("abc"), flags, open))
	}
	for _, flags := range []int32{0, zk.FlagEphemeral, zk.FlagSequence, zk.FlagEphemeral | zk.FlagSequence, 9} {
		g.record("create", flags, create(fmt.Sprintf("/n%d-", flags), flags))
	}
	g.record("container", outcome(g.zk.CreateContainer(goRoot+"/container", nil, zk.FlagContainer, open)))
	for _, ttl := range []time.Duration{time.Hour, 0, -time.Second} {
		g.record("TTL", outcome(g.zk.CreateTTL(goRoot+"/ttl", nil, zk.FlagTTL, open, ttl)))
	}
	for _, path := range []string{"/n0-", "/no/x", "/n1-/x", "/bad\x01", "/\u6f22"} {
		g.record("failed create", create(path, 0))
	}
	_, stat, err := g.zk.Get(goRoot + "/n1-")
	g.record("owner", g.stat(stat, err))
	g.record("setData", g.stat(g.zk.Set(goRoot+"/n0-", []byte("new"), 0)), g.stat(g.zk.Set(goRoot+"/n0-", nil, 0)),
		g.stat(g.zk.Set(goRoot+"/none", nil, -1)))
	data, stat, err := g.zk.Get(goRoot + "/n0-")
	g.record("getData", string(data), g.stat(stat, err))
	exists, _, err := g.zk.Exists(goRoot + "/none")
	g.record("exists", exists, err)
	children, stat, err := g.zk.Children(goRoot)
	slices.Sort(children)
	g.record("children", children, g.stat(stat, err))
	g.record("delete", outcome("deleted", g.zk.Delete(goRoot, -1)), outcome("deleted", g.zk.Delete(goRoot+"/n0-", 5)),
		outcome("deleted", g.zk.Delete(goRoot+"/n0-", 1)), outcome("deleted", g.zk.Delete("/zookeeper", -1)))
	g.record("sync", outcome(g.zk.Sync("/no/such/path")))
}

func (g *goRows) multis() {
	open := zk.WorldACL(zk.PermAll)
	m := goRoot + "/m"
	multi := func(row string, ops ...any) {
		results, err := g.zk.Multi(ops...)
		var texts []string
		for _, r := range results {
			s := ""
			if r.Stat != nil {
				s = g.stat(r.Stat, nil)
			}
			texts = append(texts, fmt.Sprintf("[%s %s %v]", r.String, s, r.Error))
		}
		g.record(row, texts, err)
	}
	multi("multi", &zk.CreateRequest{Path: m, Data: []byte("1"), Acl: open},
		&zk.CreateRequest{Path: m + "/s-", Acl: open, Flags: zk.FlagSequence}, &zk.CheckVersionRequest{Path: m, Version: 0},
		&zk.SetDataRequest{Path: m, Data: []byte("2"), Version: 0}, &zk.DeleteRequest{Path: m + "/s-0000000000", Version: -1})
	multi("failed multi", &zk.CreateRequest{Path: m + "/never", Acl: open}, &zk.CheckVersionRequest{Path: m, Version: 9},
		&zk.DeleteRequest{Path: m, Version: -1})
	multi("empty multi")
}

func (g *goRows) watches() {
	w := goRoot + "/w"
	_, _, created, err := g.zk.ExistsW(w)
	require.NoError(g.t, err)
	_, err = g.another.Create(w, nil, 0, zk.WorldACL(zk.PermAll))
	require.NoError(g.t, err)
	g.record("exists watch", g.event(created))
	_, _, changed, err := g.zk.GetW(w)
	require.NoError(g.t, err)
	_, err = g.another.Set(w, []byte("x"), -1)
	require.NoError(g.t, err)
	g.record("data watch", g.event(changed))
	_, _, child, err := g.zk.ChildrenW(w)
	require.NoError(g.t, err)
	_, err = g.another.Create(w+"/a", nil, 0, zk.WorldACL(zk.PermAll))
	require.NoError(g.t, err)
	g.record("child watch", g.event(child))
	_, _, gone, err := g.zk.GetW(w + "/a")
	require.NoError(g.t, err)
	_, _, gone2, err := g.zk.ChildrenW(w + "/a")
	require.NoError(g.t, err)
	require.NoError(g.t, g.another.Delete(w+"/a", -1))
	g.record("deletion event", g.event(gone), g.event(gone2))
}

func (g *goRows) acls() {
	path := goRoot + "/acl"
	require.NoError(g.t, g.zk.AddAuth("digest", []byte("bob:pw")))
	_, err := g.zk.Create(path, nil, 0, zk.DigestACL(zk.PermAll, "bob", "pw"))
	require.NoError(g.t, err)
	_, err = g.another.Sync("/")
	require.NoError(g.t, err)
	_, _, err = g.another.Get(path)
	g.record("permissions", err, g.stat(g.another.Set(path, nil, -1)),
		outcome(g.another.Create(path+"/x", nil, 0, zk.WorldACL(zk.PermAll))))
	acl, stat, err := g.zk.GetACL(path)
	g.record("digest", acl, g.stat(stat, err))
	g.record("ACL version", g.stat(g.zk.SetACL(path, zk.AuthACL(zk.PermAll), 0)),
		g.stat(g.zk.SetACL(path, zk.AuthACL(zk.PermAll), 0)))
	g.record("invalid ACL", g.stat(g.zk.SetACL(path, []zk.ACL{{Perms: 31, Scheme: "nonesuch", ID: "x"}}, -1)))
	g.record("reconfig", outcome(g.zk.IncrementalReconfig([]string{"server.9=127.0.0.1:1:2;3"}, nil, -1)))
}

func (g *goRows) sessions(r *relays) {
	_, err := g.zk.Create(goRoot+"/live", nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
	require.NoError(g.t, err)
	_, _, created, err := g.zk.ExistsW(goRoot + "/comes")
	require.NoError(g.t, err)
	id := g.zk.SessionID()
	r.drop()
	for _, c := range []*zk.Conn{g.zk, g.another} {
		processes.Eventually(g.t, "the client has reconnected", func() bool {
			_, err := c.Sync("/")
			return err == nil
		})
	}
	_, stat, err := g.zk.Get(goRoot + "/live")
	g.record("reconnect", g.zk.SessionID() == id, g.stat(stat, err))
	_, err = g.another.Create(goRoot+"/comes", nil, 0, zk.WorldACL(zk.PermAll))
	require.NoError(g.t, err)
	g.record("restored watch", g.event(created))
	_, _, gone, err := g.another.ExistsW(goRoot + "/live")
	require.NoError(g.t, err)
	g.zk.Close()
	g.record("close", g.event(gone))
}

// TestGoRows uses go-zookeeper.
func TestGoRows(t *testing.T) {
	compareRows(t, func(t *testing.T, r *relays) []string {
		connect := func() *zk.Conn {
			conn, _, err := zk.Connect(r.addresses, 20*time.Second, zk.WithLogger(silent))
			require.NoError(t, err)
			t.Cleanup(conn.Close)
			return conn
		}
		g := &goRows{t: t, zk: connect(), another: connect()}
		if _, err := g.zk.Create(goRoot, nil, 0, zk.WorldACL(zk.PermAll)); err != nil &&
			!errors.Is(err, zk.ErrNodeExists) {
			t.Fatal(err)
		}
		_, _ = g.another.Sync("/")
		g.nodes()
		g.multis()
		g.watches()
		g.acls()
		g.sessions(r)
		return g.lines
	})
}
