package tree

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/internal/protocol/ipscheme"
	"github.com/zabkeeper/zabkeeper/wire"
)

func aclOf(perms wire.Perms, scheme, id string) wire.ACL {
	return wire.ACL{Perms: perms, ID: wire.ID{Scheme: scheme, ID: id}}
}

func TestACLForm(t *testing.T) {
	ids := NewIdentities([]Identity{{"ip", "10.0.0.1"}, {"digest", "u:h"}})
	all := SettingSASL | SettingX509
	for _, test := range []struct {
		scheme, id string
		settings   Settings
		want       bool
	}{
		{"world", "anyone", 0, true}, {"world", "you", 0, false}, {"world", "", 0, false},
		{"ip", "1.2.3.4", 0, true}, {"ip", "1.2.3.4/0", 0, true}, {"ip", "1.2.3.4/32", 0, true},
		{"ip", "1.2.3.4/33", 0, false},
		{"ip", "::1", 0, true}, {"ip", "fe80::/64", 0, true}, {"ip", "fe80::/129", 0, false}, {"ip", "1.2.3", 0, false},
		{"ip", "fe80::1%eth0", 0, false}, {"ip", "", 0, false}, {"ip", "1.2.3.4/", 0, false},
		{"ip", "1.2.3.4/-1", 0, false},
		{"ip", "01.2.3.004", 0, true}, {"ip", "1.+2.3.4/+8", 0, true}, {"ip", "1.2.3.4/08", 0, true},
		{"ip", "1.2.3.256", 0, false},
		{"ip", "1.2.-3.4", 0, false}, {"ip", "1.2.3.4/8/8", 0, false}, {"ip", "1.2.3.4.5", 0, false},
		{"ip", "1..3.4", 0, false},
		{"digest", "u:h", 0, true}, {"digest", ":h", 0, true}, {"digest", "a:b:c", 0, false},
		{"digest", "ab", 0, false},
		{"digest", "a:", 0, false}, {"digest", "a:b:", 0, true}, {"digest", "", 0, false},
		{"sasl", "u", 0, false}, {"sasl", "u", all, true}, {"x509", "CN=a", 0, false}, {"x509", "CN=a", all, true},
		{"super", "", all, false}, {"auth", "", 0, true}, {"ensemble", "x", all, false}, {"", "", all, false},
	} {
		if got := checkACL(wire.NewACLs(aclOf(1, test.scheme, test.id)), ids, test.settings, 1) == wire.OK; got != test.want {
			t.Errorf("%s:%s with settings %d: got %v, want %v", test.scheme, test.id, test.settings, got, test.want)
		}
	}
	onlyIP := NewIdentities([]Identity{{"ip", "10.0.0.1"}, Super})
	if got := checkACL(wire.NewACLs(aclOf(1, "auth", "")), onlyIP, 0, 1); got != wire.ErrInvalidACL {
		t.Errorf("auth without ids: got %v", got)
	}
}

func TestACLMatching(t *testing.T) {
	for _, test := range []struct {
		entry wire.ACL
		id    Identity
		want  bool
	}{
		{aclOf(1, "digest", "u:h"), Identity{"digest", "u:h"}, true},
		{aclOf(1, "digest", "u:h"), Identity{"digest", "u:g"}, false},
		{aclOf(2, "digest", "u:h"), Identity{"digest", "u:h"}, false},
		{aclOf(2, "digest", "u:h"), Super, true},
		{aclOf(255, "ip", "10.1.0.0/16"), Identity{"ip", "10.1.200.3"}, true},
		{aclOf(1, "ip", "10.1.0.0/16"), Identity{"ip", "10.2.0.1"}, false},
		{aclOf(1, "ip", "010.1.2.3/+16"), Identity{"ip", "10.1.200.3"}, true},
		{aclOf(1, "ip", "10.1.2.3"), Identity{"ip", "::ffff:10.1.2.3"}, true},
		{aclOf(1, "ip", "0.0.0.0/0"), Identity{"ip", "::1"}, false},
		{aclOf(1, "ip", "2001:db8::/32"), Identity{"ip", "2001:db8::7"}, true},
		{aclOf(1, "sasl", "kate"), Identity{"sasl", "kate"}, true},
		{aclOf(1, "sasl", "kate"), Identity{"sasl", "super"}, true},
		{aclOf(1, "x509", "CN=a"), Identity{"x509", "CN=a"}, true},
		{aclOf(1, "world", "anyone"), Identity{"ip", "::1"}, true},
		{aclOf(0, "world", "anyone"), Identity{"ip", "::1"}, false},
		{aclOf(1, "digest", "super"), Identity{"super2", ""}, false},
	} {
		a := newACL(0, wire.NewACLs(test.entry).Bytes())
		if got, _ := a.allows(wire.PermRead, NewIdentities([]Identity{test.id}), 0); got != test.want {
			t.Errorf("%+v for %+v: got %v, want %v", test.entry, test.id, got, test.want)
		}
		if ok, _ := a.allows(wire.PermRead, Identities{}, SettingSkipACL); !ok {
			t.Errorf("%+v: refused although ACLs are skipped", test.entry)
		}
	}
}

func TestPermissionOfEveryOperation(t *testing.T) {
	ops := []struct {
		name string
		perm wire.Perms
		run  func(f *fixture) wire.ErrorCode
	}{
		{"getData", wire.PermRead, func(f *fixture) wire.ErrorCode { _, _, code := f.get("/n"); return code }},
		{"exists", wire.PermRead, func(f *fixture) wire.ErrorCode { return f.watch(1, wire.OpExists, "/n") }},
		{"getChildren", wire.PermRead, func(f *fixture) wire.ErrorCode { return f.watch(1, wire.OpGetChildren, "/n") }},
		{"getChildren2", wire.PermRead, func(f *fixture) wire.ErrorCode {
			return f.watch(1, wire.OpGetChildren2, "/n")
		}},
		{"setData", wire.PermWrite, func(f *fixture) wire.ErrorCode { return f.set("/n", "", -1) }},
		{"create", wire.PermCreate, func(f *fixture) wire.ErrorCode { return f.create("/n/new", "", 0) }},
		{"delete", wire.PermDelete, func(f *fixture) wire.ErrorCode { return f.delete("/n/c", -1) }},
		{"setACL", wire.PermAdmin, func(f *fixture) wire.ErrorCode { return f.setACL("/n", openACL, -1) }},
		{"getACL", wire.PermAdmin | wire.PermRead, func(f *fixture) wire.ErrorCode {
			_, res := f.tree.Read(wire.OpGetACL, (&wire.PathRequest{Path: []byte("/n")}).Append(nil), f.reader(), nil)
			return res.Err
		}},
		{"check", wire.PermRead, func(f *fixture) wire.ErrorCode {
			f.apply(OpMulti, multiBody(subOp{wire.OpCheck, pathVersion("/n", -1)}))
			return f.res.Multi[0].Err
		}},
		{"descendants", wire.PermRead, func(f *fixture) wire.ErrorCode {
			_, res := f.tree.Read(wire.OpGetAllChildrenNumber, (&wire.PathRequest{Path: []byte("/n")}).Append(nil),
				f.reader(), nil)
			return res.Err
		}},
	}
	for _, op := range ops {
		for bit := wire.PermRead; bit <= wire.PermAdmin; bit <<= 1 {
			f := newFixture(t)
			f.mustCreate("/n", "", 0)
			f.apply(OpCreate, createBody("/n/c", "", 0, wire.NewACLs(wire.WorldAnyone(0))))
			f.setACL("/n", wire.NewACLs(wire.WorldAnyone(bit)), -1)
			want := wire.OK
			if op.perm&bit == 0 {
				want = wire.ErrNoAuth
			}
			if got := op.run(f); got != want {
				t.Errorf("%s with permission %d: got %v, want %v", op.name, bit, got, want)
			}
		}
	}
}

func TestAuthExpansionDuplicatesAndMasking(t *testing.T) {
	f := newFixture(t)
	f.ids = []Identity{{"ip", "10.0.0.1"}, {"digest", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM="}, {"digest", "eve:x"}}
	list := wire.NewACLs(aclOf(16, "auth", "ignored"), aclOf(1, "world", "anyone"), aclOf(1, "world", "anyone"),
		aclOf(16, "auth", ""))
	if code := f.apply(OpCreate, createBody("/n", "", 0, list)); code != wire.OK {
		t.Fatalf("create: %v", code)
	}
	read := func() []wire.ACL {
		reply, _ := f.tree.Read(wire.OpGetACL, (&wire.PathRequest{Path: []byte("/n")}).Append(nil), f.reader(), nil)
		var got wire.ACLResponse
		r := wire.NewReader(reply)
		got.Decode(&r)
		return got.ACL.List()
	}
	want := []wire.ACL{aclOf(16, "digest", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM="), aclOf(16, "digest", "eve:x"),
		aclOf(1, "world", "anyone")}
	if got := read(); !reflect.DeepEqual(got, want) {
		t.Errorf("with ADMIN: got %v, want %v", got, want)
	}
	f.ids = nil
	want[0].ID.ID = "bob:x"
	if got := read(); !reflect.DeepEqual(got, want) {
		t.Errorf("without ADMIN: got %v, want %v", got, want)
	}
	if got := len(f.tree.acls.byRaw); got != 3 {
		t.Errorf("interned lists: got %d, want 3", got)
	}
	f.delete("/n", -1)
	if got := len(f.tree.acls.byRaw); got != 2 {
		t.Errorf("interned lists after delete: got %d, want 2", got)
	}
}

func TestSetACLVersion(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/n", "", 0)
	f.set("/n", "", -1) // the data version does not count
	for _, test := range []struct {
		version int32
		want    wire.ErrorCode
	}{{1, wire.ErrBadVersion}, {0, wire.OK}, {0, wire.ErrBadVersion}, {-1, wire.OK}} {
		if got := f.setACL("/n", openACL, test.version); got != test.want {
			t.Errorf("version %d: got %v, want %v", test.version, got, test.want)
		}
	}
}

func TestIdentitiesRoundTrip(t *testing.T) {
	list := []Identity{{"ip", "1.2.3.4"}, {"ip", "2001:db8::1"}, {"digest", "u:h"}, Super, {"other", "x"},
		{"sasl", "s"}, {"x509", "CN=a"}}
	ids, rest, ok := splitIdentities(append(NewIdentities(list).append(nil), 1, 2))
	if got := ids.List(); !ok || len(rest) != 2 || !reflect.DeepEqual(got, list) {
		t.Errorf("got %v, %v, want %v", got, ok, list)
	}
}

// allowsNaively compares every identity with every ACL entry.
func allowsNaively(list []wire.ACL, want wire.Perms, ids []Identity) bool {
	if slices.Contains(ids, Super) {
		return true
	}
	for _, e := range list {
		for _, id := range ids {
			same := e.ID.Scheme == id.Scheme && (e.ID.ID == id.ID || id == Identity{"sasl", "super"})
			if e.ID.Scheme == "ip" && id.Scheme == "ip" {
				prefix, _ := ipscheme.Parse(e.ID.ID)
				same = prefix.Contains(netip.MustParseAddr(id.ID))
			}
			if e.Perms&want != 0 && same {
				return true
			}
		}
	}
	return false
}

func TestACLsAgainstNaiveComparison(t *testing.T) {
	names := map[string][]string{
		"digest": {"a:x", "b:x", "a:y", "ab:"}, "sasl": {"a", "super", "b"}, "x509": {"CN=a", "CN=b"},
		"ip": {"10.0.0.1", "10.0.0.2", "::1"},
	}
	randomID := rapid.Custom(func(t *rapid.T) Identity {
		scheme := rapid.SampledFrom([]string{"digest", "sasl", "x509", "ip"}).Draw(t, "scheme")
		return Identity{scheme, rapid.SampledFrom(names[scheme]).Draw(t, "id")}
	})
	rapid.Check(t, func(rt *rapid.T) {
		var list []wire.ACL
		for _, id := range rapid.SliceOfN(randomID, 1, 12).Draw(rt, "entries") {
			if id.Scheme == "ip" && rapid.Bool().Draw(rt, "network") {
				id.ID = "10.0.0.0/30"
			}
			list = append(list, aclOf(wire.Perms(rapid.IntRange(0, 31).Draw(rt, "perms")), id.Scheme, id.ID))
		}
		ids := rapid.SliceOfN(randomID, 0, 4).Draw(rt, "identities")
		if rapid.IntRange(0, 9).Draw(rt, "super") == 0 {
			ids = append(ids, Super)
		}
		want := wire.Perms(1 << rapid.IntRange(0, 4).Draw(rt, "want"))
		got, cost := newACL(0, wire.NewACLs(list...).Bytes()).allows(want, NewIdentities(ids), 0)
		if got != allowsNaively(list, want, ids) || cost > len(ids)*(1+len(list)) {
			rt.Fatalf("%v for %v on %v: got %v for %d", ids, want, list, got, cost)
		}
	})
}

func TestIdentitiesOfAConnectionAreBounded(t *testing.T) {
	long := Identity{"digest", strings.Repeat("x", IdentitiesBytesMax/2)}
	for name, test := range map[string]struct {
		list  []Identity
		whole bool
		want  int
	}{
		"none": {nil, true, 0}, "one": {[]Identity{long}, true, 1},
		"too long together": {[]Identity{long, long}, false, 1},
		"as many as fit":    {make([]Identity, IdentitiesMax), true, IdentitiesMax},
		"too many":          {make([]Identity, IdentitiesMax+1), false, IdentitiesMax},
	} {
		ids, whole := EncodeIdentities(test.list)
		if whole != test.whole || len(ids.List()) != test.want || len(ids.append(nil)) > IdentitiesBytesMax {
			t.Errorf("%s: got %d identities of %d bytes, whole %v", name, len(ids.List()), len(ids.append(nil)), whole)
		}
	}
}
