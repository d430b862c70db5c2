package compatibility

import (
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// attempts tries every operation that needs a permission on path. The number in a name is that
// permission. The children of path stay as they are.
func attempts(u *user, path string) map[string]wire.ErrorCode {
	return map[string]wire.ErrorCode{
		"getData 1":              u.read(wire.OpGetData, path, false),
		"getChildren 1":          u.read(wire.OpGetChildren, path, false),
		"getChildren2 1":         u.read(wire.OpGetChildren2, path, false),
		"getAllChildrenNumber 1": u.do(wire.OpGetAllChildrenNumber, pathRecord(path)).Err,
		"getACL 17":              u.do(wire.OpGetACL, pathRecord(path)).Err,
		"setData 2":              u.set(path, "", -1),
		"create 4":               u.do(wire.OpCreate, createRecord(path+"/new", "", 0, openACL)).Err,
		"delete 8":               u.delete(path+"/old", -1),
		"setACL 16":              u.setACL(path, 99, wire.WorldAnyone(31)),
	}
}

var aclRows = []row{
	{"every permission bit", "", func(t *testing.T, s *Server) {
		u, super := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		super.auth("digest", SuperPassword)
		for _, perms := range []wire.Perms{0, 1, 2, 4, 8, 16, 31, 255, 3, 24} {
			p := fmt.Sprintf("%s/%d", path, perms)
			super.mustCreate(p, "", 0)
			super.mustCreate(p+"/old", "", 0)
			super.setACL(p, -1, wire.WorldAnyone(perms))
			for what, got := range attempts(u, p) {
				var name string
				var needed wire.Perms
				_, _ = fmt.Sscan(what, &name, &needed)
				want := wire.OK
				switch {
				case perms&needed == 0:
					want = wire.ErrNoAuth
				case name == "setACL":
					want = wire.ErrBadVersion // attempts passes a wrong version
				}
				if got != want {
					t.Errorf("world:anyone:%d, %s: got %v, want %v", perms, what, got, want)
				}
			}
		}
	}},
	{"ACLs of a new tree", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		equal(t, "the root's ACL", u.acl("/"), []string{"31 world:anyone"})
		equal(t, "the ACL of /zookeeper", u.acl("/zookeeper"), []string{"31 world:anyone"})
		equal(t, "the configuration's ACL", u.acl("/zookeeper/config"), []string{"1 world:anyone"})
	}},
	{"what each operation needs", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreateFor(path+"/a", aclEntry(31, "digest", bobDigest))
		for what, got := range attempts(u, path+"/a") {
			equal(t, what, got, wire.ErrNoAuth)
		}
		equal(t, "check", u.multi(wire.OpMulti, op{wire.OpCheck, pathVersion(path+"/a", -1)}), []string{"-102"})
		equal(t, "the configuration", u.set("/zookeeper/config", "", -1), wire.ErrNoAuth)
	}},
	{"delete needs permission on the parent", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreateFor(path+"/a", wire.WorldAnyone(0))
		equal(t, "delete", u.delete(path+"/a", 0), wire.OK)
	}},
	{"digest", "", func(t *testing.T, s *Server) {
		u, bob := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		equal(t, "auth", bob.auth("digest", "bob:pw"), wire.OK)
		u.mustCreateFor(path+"/a", aclEntry(31, "digest", bobDigest))
		equal(t, "another", u.read(wire.OpGetData, path+"/a", false), wire.ErrNoAuth)
		equal(t, "bob", bob.read(wire.OpGetData, path+"/a", false), wire.OK)
		u.auth("digest", "bob:wrong")
		equal(t, "a wrong password", u.read(wire.OpGetData, path+"/a", false), wire.ErrNoAuth)
		equal(t, "after a reconnect", bob.reconnect().read(wire.OpGetData, path+"/a", false), wire.ErrNoAuth)
	}},
	{"scheme auth means the client's own identities", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		equal(t, "without ids", u.setACL(path, -1, aclEntry(31, "auth", "")), wire.ErrInvalidACL)
		u.auth("digest", "bob:pw")
		u.mustCreateFor(path+"/a", aclEntry(31, "auth", "whatever"))
		equal(t, "expanded", u.acl(path+"/a"), []string{"31 digest:" + bobDigest})
	}},
	{"invalid ACLs", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		for _, bad := range [][]wire.ACL{{}, {aclEntry(31, "nonesuch", "x")}, {aclEntry(31, "world", "bob")},
			{aclEntry(31, "digest", "a:b:c")}, {aclEntry(31, "digest", "nocolon")}, {aclEntry(31, "ip", "1.2.3.4/33")},
			{aclEntry(31, "ip", "1.2.3")}, {aclEntry(31, "super", "")}, {wire.WorldAnyone(31), aclEntry(31, "", "")},
			{aclEntry(31, "sasl", "x")}} {
			equal(t, fmt.Sprint("setACL ", bad), session.setACL(path, -1, bad...), wire.ErrInvalidACL)
		}
		equal(t, "null", session.do(wire.OpCreate, createRecord(path+"/a", "", 0, wire.ACLs{})).Err, wire.ErrInvalidACL)
		session.mustCreateFor(path+"/b", wire.WorldAnyone(31), aclEntry(1, "digest", bobDigest), wire.WorldAnyone(31),
			aclEntry(2, "digest", bobDigest))
		equal(t, "duplicates", session.acl(path+"/b"), []string{"31 world:anyone", "1 digest:" + bobDigest,
			"2 digest:" + bobDigest})
	}},
	{"who may read an ACL", "", func(t *testing.T, s *Server) {
		u, bob := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		bob.auth("digest", "bob:pw")
		u.mustCreateFor(path+"/read", wire.WorldAnyone(1), aclEntry(31, "digest", bobDigest))
		u.mustCreateFor(path+"/write", wire.WorldAnyone(2), aclEntry(31, "digest", bobDigest))
		equal(t, "with READ", u.acl(path+"/read"), []string{"1 world:anyone", "31 digest:bob:x"})
		equal(t, "with ADMIN", bob.acl(path+"/read"), []string{"1 world:anyone", "31 digest:" + bobDigest})
		equal(t, "with neither", u.acl(path+"/write"), []string{"NOAUTH"})
	}},
	{"ACL versions", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		equal(t, "wrong", u.setACL(path, 1, wire.WorldAnyone(31)), wire.ErrBadVersion)
		equal(t, "right", u.setACL(path, 0, wire.WorldAnyone(31)), wire.OK)
		u.set(path, "", -1)
		equal(t, "next", u.setACL(path, 1, wire.WorldAnyone(31)), wire.OK)
		equal(t, "any", u.setACL(path, -1, wire.WorldAnyone(31)), wire.OK)
		equal(t, "missing", u.setACL(path+"/x", -1, wire.WorldAnyone(31)), wire.ErrNoNode)
		equal(t, "aversion", u.stat(path).Aversion, 3)
	}},
	{"ip, with networks", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for i, c := range []struct {
			id   string
			want wire.ErrorCode
		}{{"127.0.0.1", wire.OK}, {"127.0.0.2", wire.ErrNoAuth}, {"127.0.0.0/8", wire.OK}, {"126.0.0.0/7", wire.OK},
			{"127.0.0.2/31", wire.ErrNoAuth}, {"0.0.0.0/0", wire.OK}, {"10.0.0.0/8", wire.ErrNoAuth},
			{"127.0.0.1/32", wire.OK}, {"127.00.0.01", wire.OK}, {"127.0.0.9/+8", wire.OK}} {
			p := fmt.Sprintf("%s/%d", path, i)
			u.mustCreateFor(p, aclEntry(31, "ip", c.id))
			equal(t, c.id, u.read(wire.OpGetData, p, false), c.want)
		}
	}},
	{"ip, with IPv6", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		for i, id := range []string{"::1", "fe80::/64"} {
			p := fmt.Sprintf("%s/%d", path, i)
			u.mustCreateFor(p, aclEntry(31, "ip", id))
			equal(t, id, u.read(wire.OpGetData, p, false), wire.ErrNoAuth)
		}
	}},
	{"exists needs READ", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreateFor(path+"/a", wire.WorldAnyone(30))
		equal(t, "exists", u.read(wire.OpExists, path+"/a", true), wire.ErrNoAuth)
		u.set(path+"/a", "", -1)
		u.wantEvents()
	}},
	{"the super user", "", func(t *testing.T, s *Server) {
		u, super := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreateFor(path+"/a", wire.WorldAnyone(0))
		super.auth("digest", SuperPassword)
		for what, got := range attempts(super, path+"/a") {
			if got == wire.ErrNoAuth {
				t.Errorf("%s is refused", what)
			}
		}
		u.auth("digest", "super:wrong")
		equal(t, "a wrong password", u.read(wire.OpGetData, path+"/a", false), wire.ErrNoAuth)
	}},
	{"authentication that fails", "", func(t *testing.T, s *Server) {
		for _, scheme := range []string{"nonesuch", "world", "auth", "super", ""} {
			u := connect(t, s)
			equal(t, "scheme "+scheme, u.auth(scheme, "x"), wire.ErrAuthFailed)
			u.wantClosed()
		}
		u := connect(t, s)
		null := wire.AuthPacket{Scheme: []byte("digest")}
		equal(t, "null credentials", u.doWithXid(wire.XidAuth, wire.OpAuth, null.Append(nil)).Err, wire.ErrAuthFailed)
		u.wantClosed()
	}},
	{"several identities", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.auth("digest", "al:x")
		u.auth("digest", "bob:pw")
		u.auth("digest", "bob:pw")
		u.auth("ip", "")
		u.mustCreateFor(path+"/a", aclEntry(31, "digest", bobDigest))
		equal(t, "the second id counts", u.read(wire.OpGetData, path+"/a", false), wire.OK)
		equal(t, "ids", identities(u), map[string]int{"ip:127.0.0.1": 1, "digest:al": 1, "digest:bob": 1})
	}},
	{"whoAmI", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		equal(t, "ids", identities(u), map[string]int{"ip:127.0.0.1": 1})
		u.auth("digest", SuperPassword)
		u.auth("digest", "nocolon")
		equal(t, "ids of the super user", identities(u), map[string]int{"ip:127.0.0.1": 1, "super:": 1,
			"digest:super": 1, "digest:nocolon": 1})
	}},
}

// identities counts the identities of a connection.
func identities(u *user) map[string]int {
	u.t.Helper()
	var w wire.WhoAmIResponse
	r := wire.NewReader(u.do(wire.OpWhoAmI, nil).Body)
	w.Decode(&r)
	all := map[string]int{}
	for _, c := range w.Clients {
		all[c.Scheme+":"+c.ID]++
	}
	return all
}
