package replica

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
)

// TestGroupsAreKept: weights and groups stay when members change. A new voter has no group.
func TestGroupsAreKept(t *testing.T) {
	current := []zab.Member{
		{ID: 1, Voter: true, Address: "a:1:2", Vote: quorum.Vote{Group: 1}},
		{ID: 2, Voter: true, Address: "b:1:2", Vote: quorum.Vote{Weight: 3, Group: 2}},
		{ID: 3, Voter: true, Address: "c:1:2", Vote: quorum.Vote{Group: 1}},
	}
	text := string(configText(&zab.Configuration{Members: current}, 5))
	if want := "group.1=1:3\ngroup.2=2\nweight.2=3\nversion=5"; !strings.HasSuffix(text, want) {
		t.Errorf("got %q, want %q at its end", text, want)
	}
	next, ok := nextMembers(current, &wire.ReconfigRequest{Joining: []byte("server.2=d:1:2,server.4=e:1:2:observer")})
	if !ok || len(next) != 4 || next[1].Vote != current[1].Vote || next[1].Address == current[1].Address {
		t.Errorf("got %+v, %v", next, ok)
	}
	if _, ok := nextMembers(current, &wire.ReconfigRequest{Joining: []byte("server.4=e:1:2")}); ok {
		t.Error("a voter without a group could join a cluster with groups")
	}
}

// TestSharedAddresses: in a complete list, servers may share the address for clients, as with ZooKeeper.
func TestSharedAddresses(t *testing.T) {
	for text, want := range map[string]bool{
		"server.1=a:1:2;5,server.2=a:3:4;5":    true,
		"server.1=a:1:2;5,server.2=a:1:4;6":    false,
		"server.1=a:1:2;5\nserver.2=a:3:2;6\n": false,
	} {
		if _, ok := nextMembers(nil, &wire.ReconfigRequest{NewMembers: []byte(text)}); ok != want {
			t.Errorf("%q as a complete list: %v", text, ok)
		}
		if _, ok := nextMembers(nil, &wire.ReconfigRequest{Joining: []byte(text)}); ok {
			t.Errorf("%q could join", text)
		}
	}
	current, _ := nextMembers(nil, &wire.ReconfigRequest{NewMembers: []byte("server.1=a:1:2;5,server.2=a:3:4;5,server.3=b:1:2;5")})
	for _, row := range []struct {
		joining, leaving string
		want             bool
	}{{"", "3", true}, {"server.4=c:1:2;5", "", true}, {"server.4=b:3:4;5", "", false}} {
		if _, ok := nextMembers(current, &wire.ReconfigRequest{Joining: []byte(row.joining), Leaving: []byte(row.leaving)}); ok != row.want {
			t.Errorf("then %q joins and %q leaves: %v", row.joining, row.leaving, ok)
		}
	}
}

func TestReconfigKeepsSecurePorts(t *testing.T) {
	for _, test := range []struct{ present, joining, want string }{
		{";2181", "a:1:2;2181;2281", "a:1:2:participant;2181;2281"},
		{";2181;2281", "a:1:2;;2281", "a:1:2:participant;;2281"},
		{";2181;2281", "a:1:2;2181;b:2282", "a:1:2:participant;2181;b:2282"},
		{";2181;2281", "a:1:2:observer", "a:1:2:observer;2181;2281"},
		{";2181;2281", "a:1:2;2191", "a:1:2:participant;2191;2281"},
		{";;a:2281", "a:1:2:observer;2281", "a:1:2:observer;;a:2281"},
		{";;a:2281", "b:1:2;2181", "b:1:2:participant;2181"},
		{";2181", "a:1:2;2281;2281", ""},
	} {
		current := []zab.Member{{ID: 1, Voter: true, Address: "a:1:2:participant" + test.present}}
		next, ok := nextMembers(current, &wire.ReconfigRequest{Joining: []byte("server.1=" + test.joining)})
		if ok != (test.want != "") || ok && next[0].Address != test.want {
			t.Errorf("%+v: got %+v, %v", test, next, ok)
		}
	}
}
