package compatibility

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

var nodeRows = []row{
	{"create", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		equal(t, "name", u.mustCreate(path+"/a", "data", 0), path+"/a")
		data, _ := v.get(path + "/a")
		equal(t, "data", string(data), "data")
	}},
	{"create with a Stat", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for i, code := range []wire.OpCode{wire.OpCreate2, wire.OpCreateContainer} {
			p := fmt.Sprintf("%s/%d", path, i)
			reply := u.do(code, createRecord(p, "abc", wire.CreateFlags(4*i), openACL))
			var c wire.CreateResponse
			r := wire.NewReader(reply.Body)
			c.DecodeStat(&r)
			if !r.OK() || len(r.Rest()) > 0 || string(c.Path) != p || c.Stat != u.stat(p) ||
				c.Stat.Czxid != reply.Zxid || c.Stat.Czxid != c.Stat.Mzxid || c.Stat.Czxid != c.Stat.Pzxid ||
				c.Stat.Version != 0 || c.Stat.Cversion != 0 || c.Stat.DataLength != 3 {
				t.Errorf("%v: got %+v", code, c)
			}
		}
	}},
	{"no data and empty data are different", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		c := wire.CreateRequest{Path: []byte(path + "/null"), ACL: openACL}
		u.do(wire.OpCreate, c.Append(nil))
		u.mustCreate(path+"/empty", "", 0)
		null, a := u.get(path + "/null")
		empty, b := u.get(path + "/empty")
		if null != nil || empty == nil || a.DataLength != 0 || b.DataLength != 0 {
			t.Errorf("got %v and %v, lengths %d and %d", null, empty, a.DataLength, b.DataLength)
		}
	}},
	{"errors of create", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/e", "", wire.FlagEphemeral)
		for _, c := range []struct {
			path  string
			flags wire.CreateFlags
			want  wire.ErrorCode
		}{{path, 0, wire.ErrNodeExists}, {path + "/no/x", 0, wire.ErrNoNode}, {path + "/x", 7, wire.ErrBadArguments},
			{path + "/x", -1, wire.ErrBadArguments}, {path + "/x", wire.FlagTTL, wire.ErrBadArguments},
			{"x", 0, wire.ErrBadArguments}, {"", 0, wire.ErrBadArguments}, {path + "/", 0, wire.ErrBadArguments},
			{path + "/e/x", 0, wire.ErrNoChildrenForEphemerals}, {path + "/e/x", wire.FlagEphemeral,
				wire.ErrNoChildrenForEphemerals}} {
			if _, got := session.create(c.path, "", c.flags); got != c.want {
				t.Errorf("create %q with flags %d: got %v, want %v", c.path, c.flags, got, c.want)
			}
		}
	}},
	{"which error of create takes precedence", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/a", "", 0)
		session.mustCreate(path+"/a/b", "", 0)
		session.setACL(path+"/a", -1, wire.WorldAnyone(wire.PermAll&^(wire.PermCreate|wire.PermDelete)))
		bad := wire.NewACLs(aclEntry(31, "nonesuch", ""))
		for _, c := range []struct {
			path string
			acl  wire.ACLs
			want wire.ErrorCode
		}{{path + "//b", openACL, wire.ErrNoNode}, {path + "/./b", openACL, wire.ErrNoNode},
			{path + "/a/b", openACL, wire.ErrNoAuth}, {path + "/no/x", bad, wire.ErrInvalidACL},
			{"x", bad, wire.ErrBadArguments}} {
			if got := session.do(wire.OpCreate, createRecord(c.path, "", 0, c.acl)).Err; got != c.want {
				t.Errorf("create %q: got %v, want %v", c.path, got, c.want)
			}
		}
		equal(t, "delete of a missing child", session.delete(path+"/a/x", -1), wire.ErrNoAuth)
	}},
	{"delete", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/a", "", 0)
		u.mustCreate(path+"/a/b", "", 0)
		equal(t, "version before children", u.delete(path+"/a", 3), wire.ErrBadVersion)
		equal(t, "children", u.delete(path+"/a", 0), wire.ErrNotEmpty)
		equal(t, "missing", u.delete(path+"/a/c", -1), wire.ErrNoNode)
		equal(t, "version", u.delete(path+"/a/b", 0), wire.OK)
		u.set(path+"/a", "x", -1)
		equal(t, "old version", u.delete(path+"/a", 0), wire.ErrBadVersion)
		equal(t, "any version", u.delete(path+"/a", -1), wire.OK)
	}},
	{"nodes that cannot be deleted", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
			equal(t, "delete "+path, u.delete(path, -1), wire.ErrBadArguments)
		}
	}},
	{"exists", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		reply := u.do(wire.OpExists, watchRecord(path, false))
		var stat wire.Stat
		r := wire.NewReader(reply.Body)
		stat.Decode(&r)
		equal(t, "Stat", stat, u.stat(path))
		equal(t, "absent", u.read(wire.OpExists, path+"/x", false), wire.ErrNoNode)
	}},
	{"getData", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		var wg sync.WaitGroup
		wg.Go(func() {
			for i := range 300 {
				u.set(path, strings.Repeat("x", i), -1)
			}
		})
		for range 300 {
			data, stat := v.get(path)
			if len(data) != int(stat.DataLength) || stat.Version > 0 && len(data) != int(stat.Version)-1 {
				t.Errorf("%d bytes with %+v", len(data), stat)
			}
		}
		wg.Wait()
	}},
	{"setData", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		before := u.stat(path)
		equal(t, "wrong version", u.set(path, "x", 1), wire.ErrBadVersion)
		equal(t, "right version", u.set(path, "x", 0), wire.OK)
		after := u.stat(path)
		if after.Version != 1 || after.Mzxid <= before.Mzxid || after.Mtime < before.Mtime ||
			after.Czxid != before.Czxid || after.Pzxid != before.Pzxid {
			t.Errorf("got %+v after %+v", after, before)
		}
		equal(t, "missing", u.set(path+"/x", "", -1), wire.ErrNoNode)
	}},
	{"setData of the same value", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.read(wire.OpGetData, path, true)
		u.set(path, "", -1)
		equal(t, "version", u.stat(path).Version, 1)
		u.wantEvents("DataChanged " + path)
	}},
	{"both lists of children", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		for _, name := range []string{"b", "a", "c"} {
			session.mustCreate(path+"/"+name, "", 0)
		}
		equal(t, "names", session.children(path), []string{"a", "b", "c"})
		reply := session.do(wire.OpGetChildren2, watchRecord(path, false))
		var c wire.StringsResponse
		r := wire.NewReader(reply.Body)
		if c.DecodeStat(&r); !r.OK() || len(r.Rest()) > 0 || c.Names.Len() != 3 || c.Stat != session.stat(path) {
			t.Errorf("getChildren2: %+v", c)
		}
		equal(t, "missing", session.read(wire.OpGetChildren, path+"/x", false), wire.ErrNoNode)
	}},
	{"nodes of a megabyte", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		big := strings.Repeat("x", 1_048_475)
		u.mustCreate(path+"/big", big, 0)
		data, stat := u.get(path + "/big")
		equal(t, "length", fmt.Sprint(len(data), stat.DataLength), "1048475 1048475")
		u.delete(path+"/big", -1)
	}},
	{"wide nodes and deep paths", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		const wide, deep = 20_000, 1000
		go func() {
			var b []byte
			for i := range int32(wide) {
				b = AppendRequest(b, i+1, wire.OpCreate, createRecord(fmt.Sprintf("%s/%d", path, i), "", 0, openACL))
			}
			_ = session.conn.Write(b)
		}()
		for range wide {
			if r := session.receive(); r.Err != wire.OK {
				t.Fatal(r.Err)
			}
		}
		equal(t, "children", len(session.children(path)), wide)
		p := path + "/0"
		for range deep {
			p += "/d"
			session.mustCreate(p, "", 0)
		}
		equal(t, "the deepest", session.read(wire.OpExists, p, false), wire.OK)
	}},
	{"names beyond ASCII", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for _, name := range []string{"\uf900", "漢字", "a b", "..a", "a..", "...", "\u00a0", "\uffef"} {
			u.mustCreate(path+"/"+name, "", 0)
		}
		for _, name := range []string{"\U0001f600", "\ue000", "\ufff0", "\uffff", "\x01", "\x1f", "\x7f", "\u0080",
			"\u009f", ".", "..", "a\x00"} {
			if _, code := u.create(path+"/"+name, "", 0); code != wire.ErrBadArguments {
				t.Errorf("create %q: %v", name, code)
			}
			equal(t, fmt.Sprintf("setData %q", name), u.set(path+"/"+name, "", -1), wire.ErrBadArguments)
		}
	}},
	{"number of descendants", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for _, name := range []string{"/a", "/a/b", "/a/b/c", "/d", "/ab"} {
			u.mustCreate(path+name, "", 0)
		}
		for p, want := range map[string]int32{path: 5, path + "/a": 2, path + "/d": 0} {
			r := wire.NewReader(u.do(wire.OpGetAllChildrenNumber, pathRecord(p)).Body)
			equal(t, p, r.Int(), want)
		}
		equal(t, "missing", u.do(wire.OpGetAllChildrenNumber, pathRecord(path+"/x")).Err, wire.ErrNoNode)
	}},
	{"listing the session's own ephemerals", "", func(t *testing.T, s *Server) {
		u, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		for _, name := range []string{"/a", "/ab", "/b"} {
			u.mustCreate(path+name, "", wire.FlagEphemeral)
		}
		for prefix, want := range map[string][]string{"": {"/a", "/ab", "/b"}, " / ": {"/a", "/ab", "/b"},
			path + "/a": {"/a", "/ab"}, path + "/x": {}} {
			u.do(wire.OpGetEphemerals, pathRecord(prefix))
			got := u.strings()
			for i := range got {
				got[i] = strings.TrimPrefix(got[i], path)
			}
			equal(t, fmt.Sprintf("prefix %q", prefix), got, want)
		}
		other.do(wire.OpGetEphemerals, pathRecord(""))
		equal(t, "of another session", other.strings(), []string{})
	}},
	{"sync", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, path := range []string{"/", "/no/such", "", "bad//path/"} {
			r := wire.NewReader(u.do(wire.OpSync, append(pathRecord(path), 1, 2, 3)).Body)
			if got := r.Buffer(); string(got) != path || len(r.Rest()) > 0 {
				t.Errorf("sync %q: got %q and %d bytes", path, got, len(r.Rest()))
			}
		}
	}},
	{"check outside a multi is refused", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		equal(t, "check", u.do(wire.OpCheck, pathVersion("/", -1)).Err, wire.ErrUnimplemented)
		u.wantClosed()
	}},
	{"malformed paths in reads", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, code := range []wire.OpCode{wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2} {
			for _, path := range []string{"a", "/zookeeper/", "//", "/./"} {
				equal(t, fmt.Sprint(code, " ", path), u.read(code, path, true), wire.ErrNoNode)
			}
		}
		equal(t, "NUL", u.read(wire.OpExists, "/a\x00", false), wire.ErrBadArguments)
	}},
	{"the empty path in reads", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, code := range []wire.OpCode{wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2} {
			equal(t, fmt.Sprint(code, " of the empty path"), u.read(code, "", false), wire.OK)
		}
	}},
}

var statRows = []row{
	{"layout of a Stat", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/e", "abc", wire.FlagEphemeral)
		u.set(path+"/e", "abcd", -1)
		u.setACL(path+"/e", -1, wire.WorldAnyone(31))
		reply := u.do(wire.OpExists, watchRecord(path+"/e", false))
		var stat wire.Stat
		r := wire.NewReader(reply.Body)
		stat.Decode(&r)
		if len(reply.Body) != wire.StatBytes || stat.Version != 1 || stat.Aversion != 1 || stat.DataLength != 4 ||
			stat.EphemeralOwner != u.resp.SessionID || stat.Mzxid <= stat.Czxid || stat.Pzxid != stat.Czxid ||
			stat.Ctime == 0 || stat.NumChildren != 0 {
			t.Errorf("got %+v", stat)
		}
	}},
	{"cversion", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for i := range 5 {
			u.mustCreate(fmt.Sprintf("%s/%d", path, i), "", 0)
		}
		u.delete(path+"/0", -1)
		u.delete(path+"/1", -1)
		_, _ = u.create(path+"/2", "", 0)
		stat := u.stat(path)
		equal(t, "cversion and children", fmt.Sprint(stat.Cversion, stat.NumChildren), "7 3")
	}},
	{"pzxid", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/a", "", 0)
		equal(t, "after create", session.stat(path).Pzxid, session.stat(path+"/a").Czxid)
		p := session.stat(path).Pzxid
		session.set(path, "x", -1)
		session.set(path+"/a", "x", -1)
		session.mustCreate(path+"/a/b", "", 0)
		equal(t, "after other changes", session.stat(path).Pzxid, p)
		session.delete(path+"/a/b", -1)
		reply := session.do(wire.OpDelete, pathVersion(path+"/a", -1))
		equal(t, "after delete", session.stat(path).Pzxid, reply.Zxid)
	}},
	{"versions of data and ACL", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.setACL(path, -1, wire.WorldAnyone(31))
		a := u.stat(path)
		u.set(path, "x", -1)
		b := u.stat(path)
		equal(t, "versions", fmt.Sprint(a.Version, a.Aversion, b.Version, b.Aversion, a.Mzxid == a.Czxid),
			"0 1 1 1 true")
	}},
	{"owner of an ephemeral", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/e", "", wire.FlagEphemeral)
		equal(t, "container", u.do(wire.OpCreateContainer, createRecord(path+"/c", "", 4, openACL)).Err, wire.OK)
		equal(t, "TTL", u.do(wire.OpCreateTTL, ttlRecord(path+"/t", 5, 1<<40-1)).Err, wire.OK)
		equal(t, "ephemeral", u.stat(path+"/e").EphemeralOwner, u.resp.SessionID)
		equal(t, "others", fmt.Sprint(u.stat(path).EphemeralOwner, u.stat(path+"/c").EphemeralOwner,
			u.stat(path+"/t").EphemeralOwner), "0 0 0")
	}},
	{"times", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.multi(wire.OpMulti, op{wire.OpCreate, createRecord(path+"/a", "", 0, openACL)},
			op{wire.OpCreate, createRecord(path+"/b", "", 0, openACL)})
		a, b := u.stat(path+"/a"), u.stat(path+"/b")
		if a.Ctime != b.Ctime || a.Ctime != a.Mtime || a.Czxid != b.Czxid || a.Ctime < 1_500_000_000_000 {
			t.Errorf("got %+v and %+v", a, b)
		}
	}},
	{"zxids in headers", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		last := u.last.Zxid
		for range 100 {
			u.set(path, "x", -1)
			if z := u.stat(path).Mzxid; u.last.Zxid < z || z <= last {
				t.Fatalf("header 0x%x, write 0x%x, before 0x%x", u.last.Zxid, z, last)
			}
			last = u.last.Zxid
		}
		if v := u.reconnect(); v.read(wire.OpExists, "/", false) != wire.OK || v.last.Zxid < last {
			t.Errorf("after a reconnect: 0x%x, before 0x%x", v.last.Zxid, last)
		}
	}},
}

var sequenceRows = []row{
	{"names of sequential nodes", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for i := range 3 {
			equal(t, "name", u.mustCreate(path+"/n-", "", 2), fmt.Sprintf("%s/n-%010d", path, i))
		}
	}},
	{"what increments the counter", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/a", "", 0)
		u.mustCreate(path+"/b", "", 0)
		u.delete(path+"/a", -1)
		_, _ = u.create(path+"/b", "", 0)
		_, _ = u.create(path+"/bad\x01", "", 2)
		equal(t, "name", u.mustCreate(path+"/n", "", 2), path+"/n0000000002")
	}},
	{"numbers under concurrency", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		var mu sync.Mutex
		czxids := map[string]int64{}
		var wg sync.WaitGroup
		for range 8 {
			v := connect(t, s)
			wg.Go(func() {
				for range 50 {
					reply := v.do(wire.OpCreate2, createRecord(path+"/n-", "", 2, openACL))
					var c wire.CreateResponse
					r := wire.NewReader(reply.Body)
					c.DecodeStat(&r)
					mu.Lock()
					czxids[string(c.Path)] = c.Stat.Czxid
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		var names []string
		for name := range czxids {
			names = append(names, name)
		}
		slices.Sort(names)
		equal(t, "distinct names", len(names), 400)
		for i := 1; i < len(names); i++ {
			if czxids[names[i]] <= czxids[names[i-1]] {
				t.Errorf("%s was created at 0x%x, %s at 0x%x", names[i-1], czxids[names[i-1]], names[i],
					czxids[names[i]])
			}
		}
	}},
	{"names that consist of the number only", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		equal(t, "name", u.mustCreate(path+"/", "", 2), path+"/0000000000")
	}},
	{"ephemeral sequential nodes", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		name := v.mustCreate(path+"/n-", "", wire.FlagEphemeralSequential)
		equal(t, "name", name, path+"/n-0000000000")
		equal(t, "owner", u.stat(name).EphemeralOwner, v.resp.SessionID)
		v.do(wire.OpCloseSession, nil)
		equal(t, "after the session", u.children(path), []string{})
		equal(t, "next", u.mustCreate(path+"/n-", "", 2), path+"/n-0000000001")
	}},
	{"all ephemerals of a session are deleted in one transaction", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		for i := range 20 {
			other.mustCreate(fmt.Sprintf("%s/%d", path, i), "", wire.FlagEphemeral)
			session.read(wire.OpExists, fmt.Sprintf("%s/%d", path, i), true)
		}
		other.do(wire.OpCloseSession, nil)
		equal(t, "children", session.children(path), []string{})
		got := session.events()
		slices.Sort(got)
		if len(got) != 20 || !strings.HasPrefix(got[0], "Deleted ") {
			t.Errorf("events %q", got)
		}
		if stat := session.stat(path); stat.Cversion != 40 || stat.Pzxid != other.last.Zxid {
			t.Errorf("%+v, want all children deleted at 0x%x", stat, other.last.Zxid)
		}
	}},
	{"others see ephemerals", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u) + "/e"
		u.mustCreate(path, "", wire.FlagEphemeral)
		equal(t, "set by another", v.set(path, "x", 0), wire.OK)
		equal(t, "delete by another", v.delete(path, 1), wire.OK)
		u.mustCreate(path, "", 0)
		u.do(wire.OpCloseSession, nil)
		equal(t, "the persistent node in its place", v.read(wire.OpExists, path, false), wire.OK)
	}},
	{"ephemerals cannot have children", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u) + "/e"
		u.mustCreate(path, "", wire.FlagEphemeral)
		for flags := range wire.CreateFlags(4) {
			if _, code := u.create(path+"/x", "", flags); code != wire.ErrNoChildrenForEphemerals {
				t.Errorf("flags %d: %v", flags, code)
			}
		}
	}},
	{"the name is taken until the session ends", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u) + "/e"
		u.mustCreate(path, "", wire.FlagEphemeral)
		u.conn.Close()
		_, code := v.create(path, "", wire.FlagEphemeral)
		equal(t, "while the session lives", code, wire.ErrNodeExists)
		u.reconnect().do(wire.OpCloseSession, nil)
		v.mustCreate(path, "", wire.FlagEphemeral)
	}},
	{"ten thousand ephemerals of one session", "", func(t *testing.T, server *Server) {
		path := createRowRoot(t, connect(t, server))
		other := connect(t, server)
		const n = 10_000
		go func() {
			var b []byte
			for i := range int32(n) {
				b = AppendRequest(b, i+1, wire.OpCreate, createRecord(fmt.Sprintf("%s/%d", path, i), "",
					wire.FlagEphemeral, openACL))
			}
			_ = other.conn.Write(b)
		}()
		for range n {
			if r := other.receive(); r.Err != wire.OK {
				t.Fatal(r.Err)
			}
		}
		u := connect(t, server) // only now, because it sends no pings, and a busy ZooKeeper can take longer than its timeout
		equal(t, "before", u.stat(path).NumChildren, n)
		other.xid = n
		other.do(wire.OpCloseSession, nil)
		equal(t, "after", u.stat(path).NumChildren, 0)
	}},
}
