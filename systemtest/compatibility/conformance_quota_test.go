package compatibility

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// setQuota sets a quota for a node, and returns the path of its statistics.
func setQuota(u *user, path, limits string) (stats string) {
	u.t.Helper()
	quota := "/zookeeper/quota" + path
	u.mustCreate(quota, "", 0)
	u.mustCreate(quota+"/zookeeper_limits", limits, 0)
	u.mustCreate(quota+"/zookeeper_stats", "count=0,bytes=0", 0)
	return quota + "/zookeeper_stats"
}

var quotaRows = []row{
	{"quota statistics", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/a", "12345", 0)
		stats := setQuota(session, path, "count=100,bytes=1000")
		want := func(count, bytes int) {
			t.Helper()
			data, stat := session.get(stats)
			equal(t, "statistics", string(data), fmt.Sprintf("count=%d,bytes=%d", count, bytes))
			equal(t, "version", stat.Version, 0)
		}
		want(2, 5)
		session.read(wire.OpGetData, stats, true)
		session.mustCreate(path+"/b", "678", 0)
		want(3, 8)
		session.set(path+"/b", "", -1)
		want(3, 5)
		session.delete(path+"/a", -1)
		want(2, 0)
		session.wantEvents()
	}},
	{"soft and hard quotas", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/soft", "", 0)
		session.mustCreate(path+"/hard", "", 0)
		setQuota(session, path, "count=1,bytes=1")
		session.mustCreate(path+"/soft/a", "over both limits", 0)
		session.mustCreate("/zookeeper/quota"+path+"/hard", "", 0)
		session.mustCreate("/zookeeper/quota"+path+"/hard/zookeeper_limits",
			"count=-1,bytes=-1=;byteHardLimit=4;countHardLimit=3", 0)
		session.mustCreate("/zookeeper/quota"+path+"/hard/zookeeper_stats", "count=0,bytes=0", 0)
		session.mustCreate(path+"/hard/a", "12", 0)
		equal(t, "too many bytes", session.set(path+"/hard/a", "12345", -1), wire.ErrQuotaExceeded)
		equal(t, "as many as allowed", session.set(path+"/hard/a", "1234", -1), wire.OK)
		session.mustCreate(path+"/hard/b", "", 0)
		_, code := session.create(path+"/hard/c", "", 0)
		equal(t, "too many nodes", code, wire.ErrQuotaExceeded)
		equal(t, "in a multi", session.multi(wire.OpMulti, creating(path+"/hard/d")), []string{"-125"})
		equal(t, "fewer bytes", session.set(path+"/hard/a", "1", -1), wire.OK)
	}},
	{"a hard quota counts the earlier operations of a multi", "leaves them out", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		setQuota(u, path, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2")
		equal(t, "one too many", u.multi(wire.OpMulti, creating(path+"/a"), creating(path+"/b")), []string{"0", "-125"})
		equal(t, "one for another", len(u.multi(wire.OpMulti, creating(path+"/a"),
			op{wire.OpDelete, pathVersion(path+"/a", -1)}, creating(path+"/b"))), 3)
		equal(t, "children", strings.Join(u.children(path), " "), "b")
	}},
	{"quotas can be removed", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		setQuota(u, path, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1")
		_, code := u.create(path+"/a", "", 0)
		equal(t, "with limits", code, wire.ErrQuotaExceeded)
		u.delete("/zookeeper/quota"+path+"/zookeeper_limits", -1)
		u.mustCreate(path+"/a", "", 0)
	}},
}
