package auth

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/tree"
)

func TestOperators(t *testing.T) {
	own := AdminAddresses{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	more := append(own, netip.MustParsePrefix("10.0.0.0/24"), netip.MustParsePrefix("fe80::/10"))
	trusted, other := func() (bool, bool) { return true, true }, func() (bool, bool) { return true, false }
	elsewhere := func() (bool, bool) { return false, false }
	yes, no := func() bool { return true }, func() bool { return false }
	super := []tree.Identity{{Scheme: "super", ID: "CN=anna"}}
	for _, c := range []struct {
		what string
		o    AdminAddresses
		from Connection
		ids  []tree.Identity
		want bool
	}{
		{"the server's user", own, Connection{Address: "127.0.0.9", Program: trusted, MayForward: no}, nil, true},
		{"the same, in the IPv6 form", own, Connection{Address: "::ffff:127.0.0.1", Program: trusted}, nil, true},
		{"root's forwarder", own, Connection{Address: "127.0.0.1", Program: trusted, MayForward: yes}, nil, false},
		{"the same, from an address in operators", more, Connection{Address: "10.0.0.3", Program: trusted, MayForward: yes}, nil, false},
		{"another user", own, Connection{Address: "127.0.0.9", Program: other}, nil, false},
		{"an unknown user", own, Connection{Address: "127.0.0.9"}, nil, false},
		{"the server's user, through the machine's address", own, Connection{Address: "10.0.0.3", SameAddress: yes, Program: trusted}, nil, true},
		{"another user there", more, Connection{Address: "10.0.0.3", SameAddress: yes, Program: other}, nil, false},
		{"another user, through another address of the machine", more, Connection{Address: "10.0.0.3", Program: other}, nil, false},
		{"a machine in operators", more, Connection{Address: "10.0.0.4", Program: elsewhere}, nil, true},
		{"a machine in operators, with a zone", more, Connection{Address: "fe80::1%eth0", Program: elsewhere}, nil, true},
		{"another machine", own, Connection{Address: "10.0.0.1", Program: elsewhere}, nil, false},
		{"local clients that operators leaves out", more[2:], Connection{Address: "127.0.0.1", Program: trusted}, nil, false},
		{"a router", own, Connection{Address: "127.0.0.9", Program: trusted, Routed: true}, nil, false},
		{"nothing is known", own, Connection{}, nil, false},
		{"the super user, anywhere", nil, Connection{Address: "10.0.0.1"}, super, true},
		{"the super user through a router", own, Connection{Address: "10.0.0.1", Routed: true}, super, true},
		{"a user", own, Connection{Address: "10.0.0.1"}, []tree.Identity{{Scheme: "digest", ID: "super"}}, false},
	} {
		if got := (Gate{Operators: c.o}).Admit(Manage, &c.from, c.ids) == nil; got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
		want := c.want && !strings.HasPrefix(c.what, "a machine in operators")
		if got := (Gate{Operators: c.o, PeersNeedKeys: true}).Admit(Copy, &c.from, c.ids) == nil; got != want {
			t.Errorf("%s, for a copy from servers with keys: got %v, want %v", c.what, got, want)
		}
	}
}
