package compatibility

import (
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// setWatches sends setWatches2 with up to five lists.
func (u *user) setWatches(since int64, lists ...[]string) wire.ErrorCode {
	u.t.Helper()
	var five [5]wire.Strings
	for i := range five {
		five[i] = wire.NewStrings()
		if i < len(lists) {
			five[i] = wire.NewStrings(lists[i]...)
		}
	}
	s := wire.SetWatches{RelativeZxid: since, Data: five[0], Exist: five[1], Child: five[2],
		Persistent: five[3], Recursive: five[4]}
	return u.doWithXid(wire.XidSetWatches, wire.OpSetWatches2, s.AppendPersistent(nil)).Err
}

func (u *user) addWatch(path string, mode wire.AddWatchMode) {
	u.t.Helper()
	if r := u.do(wire.OpAddWatch, modeRecord(path, int32(mode))); r.Err != wire.OK || len(r.Body) != 4 {
		u.t.Errorf("addWatch %s: %v, %x", path, r.Err, r.Body)
	}
}

var watchRows = []row{
	{"data watches", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		for _, code := range []wire.OpCode{wire.OpGetData, wire.OpExists} {
			v.read(code, path, true)
			u.set(path, "x", -1)
			u.set(path, "y", -1)
			v.wantEvents("DataChanged " + path)
		}
	}},
	{"watches for nodes that do not exist yet", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u) + "/a"
		equal(t, "exists", v.read(wire.OpExists, path, true), wire.ErrNoNode)
		u.mustCreate(path, "", 0)
		u.set(path, "x", -1)
		v.wantEvents("Created " + path)
	}},
	{"child watches", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreate(path+"/a", "", 0)
		other.read(wire.OpGetChildren, path, true)
		session.set(path+"/a", "x", -1)
		session.mustCreate(path+"/a/b", "", 0)
		session.set(path, "x", -1)
		other.wantEvents()
		session.mustCreate(path+"/c", "", 0)
		other.wantEvents("ChildrenChanged " + path)
		other.read(wire.OpGetChildren2, path, true)
		session.delete(path+"/c", -1)
		other.wantEvents("ChildrenChanged " + path)
	}},
	{"deletion fires once", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u) + "/a"
		u.mustCreate(path, "", 0)
		v.read(wire.OpGetData, path, true)
		v.read(wire.OpExists, path, true)
		v.read(wire.OpGetChildren, path, true)
		u.delete(path, -1)
		v.wantEvents("Deleted " + path)
	}},
	{"own writes: event before reply", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.read(wire.OpExists, path+"/a", true)
		u.read(wire.OpGetChildren, path, true)
		u.mustCreate(path+"/a", "", 0)
		equal(t, "events before the reply", u.received, []string{"Created " + path + "/a", "ChildrenChanged " + path})
	}},
	{"events arrive before replies that include the change", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		for i := range 200 {
			other.read(wire.OpGetData, path, true)
			other.received = nil
			session.send(wire.OpSetData, setRecord(path, fmt.Sprint(i), -1))
			for {
				data, _ := other.get(path)
				if string(data) == fmt.Sprint(i) {
					break
				}
			}
			if len(other.received) != 1 {
				t.Fatalf("round %d: the client read the change before it got the event", i)
			}
			session.receive()
		}
	}},
	{"order of the events of a create", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		v.read(wire.OpGetChildren, path, true)
		v.read(wire.OpExists, path+"/a", true)
		u.mustCreate(path+"/a", "", 0)
		v.wantEvents("Created "+path+"/a", "ChildrenChanged "+path)
	}},
	{"a read that fails leaves no watch", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		session.mustCreateFor(path+"/locked", wire.WorldAnyone(31&^wire.PermRead))
		for _, p := range []string{path + "/a", path + "/locked"} {
			for _, code := range []wire.OpCode{wire.OpGetData, wire.OpGetChildren, wire.OpGetChildren2} {
				if other.read(code, p, true) == wire.OK {
					t.Errorf("%v %s succeeds", code, p)
				}
			}
		}
		session.mustCreate(path+"/a", "", 0)
		session.mustCreate(path+"/locked/x", "", 0)
		session.set(path+"/locked", "x", -1)
		session.delete(path+"/a", -1)
		other.wantEvents()
	}},
	{"setACL triggers no watch", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.read(wire.OpGetData, path, true)
		u.read(wire.OpGetChildren, path, true)
		u.addWatch(path+"/x", wire.WatchPersistent)
		u.setACL(path, -1, wire.WorldAnyone(31))
		u.wantEvents()
	}},
	{"watches end with their connection", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		v.read(wire.OpGetData, path, true)
		v.addWatch(path, wire.WatchRecursive)
		w := v.reconnect()
		u.set(path, "x", -1)
		w.wantEvents()
	}},
	{"watches registered again after a reconnect catch up", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		for _, name := range []string{"/gone", "/changed", "/same", "/parent", "/quiet"} {
			session.mustCreate(path+name, "", 0)
		}
		since := session.last.Zxid
		session.delete(path+"/gone", -1)
		session.set(path+"/changed", "x", -1)
		session.mustCreate(path+"/new", "", 0)
		session.mustCreate(path+"/parent/x", "", 0)
		code := other.setWatches(since, []string{path + "/gone", path + "/changed", path + "/same"},
			[]string{path + "/new", path + "/absent"}, []string{path + "/gone", path + "/parent", path + "/quiet"})
		equal(t, "reply", code, wire.OK)
		equal(t, "events before the reply", other.received, []string{"Deleted " + path + "/gone",
			"DataChanged " + path + "/changed", "Created " + path + "/new", "Deleted " + path + "/gone",
			"ChildrenChanged " + path + "/parent"})
		for _, z := range other.zxids {
			equal(t, "zxid of an event for an old change", z, -1)
		}
		other.received, other.zxids = nil, nil
		session.set(path+"/same", "x", -1)
		session.mustCreate(path+"/absent", "", 0)
		session.mustCreate(path+"/quiet/x", "", 0)
		session.set(path+"/changed", "y", -1)
		session.set(path+"/new", "y", -1)
		other.wantEvents("DataChanged "+path+"/same", "Created "+path+"/absent", "ChildrenChanged "+path+"/quiet")
	}},
	{"a hundred thousand watches registered again", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		const frames, perFrame = 20, 5000
		for f := range frames {
			var list []string
			for i := range perFrame {
				list = append(list, fmt.Sprintf("%s/%d-%d", path, f, i))
			}
			if code := other.setWatches(0, nil, list); code != wire.OK {
				t.Fatal(code)
			}
		}
		session.mustCreate(path+"/0-0", "", 0)
		session.mustCreate(path+"/19-4999", "", 0)
		other.wantEvents("Created "+path+"/0-0", "Created "+path+"/19-4999")
	}},
	{"zxid of an event", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		v.read(wire.OpGetData, path, true)
		u.set(path, "x", -1)
		want := u.last.Zxid
		v.doWithXid(wire.XidPing, wire.OpPing, nil)
		equal(t, "zxid of the event", v.zxids, []int64{want})
	}},
	{"events need READ", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		session.auth("digest", "bob:pw")
		only := aclEntry(31, "digest", bobDigest)
		other.read(wire.OpExists, path+"/a", true)
		other.read(wire.OpGetChildren, path, true)
		session.mustCreateFor(path+"/a", only)
		other.wantEvents("ChildrenChanged " + path)
		other.addWatch(path, wire.WatchRecursive)
		session.addWatch(path, wire.WatchRecursive)
		session.set(path+"/a", "x", -1)
		session.wantEvents("DataChanged " + path + "/a")
		other.wantEvents()
		other.auth("digest", "bob:pw")
		session.delete(path+"/a", -1)
		other.wantEvents("Deleted " + path + "/a")
	}},
	{"many watchers of one node", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		var watchers []*user
		for range 200 {
			v := connect(t, s)
			v.read(wire.OpGetData, path, true)
			watchers = append(watchers, v)
		}
		u.set(path, "x", -1)
		u.set(path, "y", -1)
		for _, v := range watchers {
			v.wantEvents("DataChanged " + path)
		}
	}},
}

var watchListRows = []row{
	{"checking for and removing watches", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		check, remove := wire.OpCheckWatches, wire.OpRemoveWatches
		for _, kind := range []int32{1, 2, 3} {
			equal(t, "check, none", session.do(check, modeRecord(path, kind)).Err, wire.ErrNoWatcher)
			equal(t, "remove, none", session.do(remove, modeRecord(path, kind)).Err, wire.ErrNoWatcher)
		}
		equal(t, "type 0", session.do(remove, modeRecord(path, 0)).Err, wire.ErrMarshalling)
		equal(t, "type 6", session.do(check, modeRecord(path, 6)).Err, wire.ErrMarshalling)
		session.read(wire.OpGetData, path, true)
		session.read(wire.OpGetChildren, path, true)
		equal(t, "check data", session.do(check, modeRecord(path, 2)).Err, wire.OK)
		equal(t, "remove data", session.do(remove, modeRecord(path, 2)).Err, wire.OK)
		equal(t, "check data again", session.do(check, modeRecord(path, 2)).Err, wire.ErrNoWatcher)
		session.set(path, "x", -1)
		session.wantEvents()
		equal(t, "check any", session.do(check, modeRecord(path, 3)).Err, wire.OK)
		equal(t, "of the parent", session.do(remove, modeRecord("/", 3)).Err, wire.ErrNoWatcher)
		equal(t, "remove any", session.do(remove, modeRecord(path, 3)).Err, wire.OK)
		session.mustCreate(path+"/x", "", 0)
		session.wantEvents()
	}},
	{"persistent watches", "", func(t *testing.T, s *Server) {
		u, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		other.addWatch(path+"/a", wire.WatchPersistent)
		for range 2 {
			u.mustCreate(path+"/a", "", 0)
			u.set(path+"/a", "x", -1)
			u.mustCreate(path+"/a/b", "", 0)
			u.set(path+"/a/b", "x", -1)
			u.delete(path+"/a/b", -1)
			u.delete(path+"/a", -1)
			a := path + "/a"
			other.wantEvents("Created "+a, "DataChanged "+a, "ChildrenChanged "+a, "ChildrenChanged "+a, "Deleted "+a)
		}
	}},
	{"recursive watches", "", func(t *testing.T, s *Server) {
		session, other := connect(t, s), connect(t, s)
		path := createRowRoot(t, session)
		other.addWatch(path, wire.WatchRecursive)
		session.mustCreate(path+"/a", "", 0)
		session.mustCreate(path+"/a/b", "", 0)
		session.set(path+"/a/b", "x", -1)
		session.set(path, "x", -1)
		session.delete(path+"/a/b", -1)
		other.wantEvents("Created "+path+"/a", "Created "+path+"/a/b", "DataChanged "+path+"/a/b", "DataChanged "+path,
			"Deleted "+path+"/a/b")
		equal(t, "a mode that does not exist", other.do(wire.OpAddWatch, modeRecord(path, 2)).Err, wire.ErrMarshalling)
		equal(t, "remove", other.do(wire.OpRemoveWatches, modeRecord(path, 3)).Err, wire.OK)
		session.set(path, "y", -1)
		other.wantEvents()
	}},
	{"all kinds of watches on one path", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		session.addWatch(path, wire.WatchPersistent)
		session.addWatch(path, wire.WatchRecursive)
		session.read(wire.OpGetData, path, true)
		session.read(wire.OpGetChildren, path, true)
		session.mustCreate(path+"/x", "", 0)
		session.wantEvents("Created "+path+"/x", "ChildrenChanged "+path)
		session.set(path, "x", -1)
		session.wantEvents("DataChanged " + path)
		session.set(path, "y", -1)
		session.mustCreate(path+"/y", "", 0)
		session.wantEvents("DataChanged "+path, "Created "+path+"/y", "ChildrenChanged "+path)
	}},
	{"persistent watches registered again after a reconnect", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/p", "", 0)
		equal(t, "reply", v.setWatches(0, nil, nil, nil, []string{path + "/p", path + "/absent"}, []string{path}), wire.OK)
		v.wantEvents()
		u.set(path+"/p", "x", -1)
		u.mustCreate(path+"/p/c", "", 0)
		u.mustCreate(path+"/absent", "", 0)
		v.wantEvents("DataChanged "+path+"/p", "Created "+path+"/p/c", "ChildrenChanged "+path+"/p",
			"Created "+path+"/absent")
	}},
	{"removing one kind of persistent watch", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		for _, kind := range []int32{4, 5} {
			equal(t, "none", session.do(wire.OpRemoveWatches, modeRecord(path, kind)).Err, wire.ErrNoWatcher)
		}
		session.addWatch(path, wire.WatchPersistent)
		session.addWatch(path, wire.WatchRecursive)
		equal(t, "persistent", session.do(wire.OpRemoveWatches, modeRecord(path, 4)).Err, wire.OK)
		session.mustCreate(path+"/x", "", 0)
		session.wantEvents("Created " + path + "/x")
		equal(t, "recursive", session.do(wire.OpRemoveWatches, modeRecord(path, 5)).Err, wire.OK)
		session.mustCreate(path+"/y", "", 0)
		session.wantEvents()
	}},
	{"persistent watches for nodes that do not exist", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		v.addWatch(path+"/a/b", wire.WatchPersistent)
		v.addWatch(path+"/a", wire.WatchRecursive)
		u.mustCreate(path+"/a", "", 0)
		u.mustCreate(path+"/a/b", "", 0)
		v.wantEvents("Created "+path+"/a", "Created "+path+"/a/b")
	}},
	{"malformed paths in addWatch", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, path := range []string{"", "a", "/a/", "//"} {
			equal(t, "addWatch "+path, u.do(wire.OpAddWatch, modeRecord(path, 0)).Err, wire.OK)
		}
	}},
}
