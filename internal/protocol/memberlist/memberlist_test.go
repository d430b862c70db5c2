package memberlist

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	stored  = "server.1=a:1:2:participant;a:2181\nserver.2=b:1:2:observer;b:2181\nweight.1=2\nversion=200000000"
	bare    = "server.1=a:1:2:participant\nserver.2=b:1:2:observer\nweight.1=2\nversion="
	local   = "server.1=localhost:1:2:participant;localhost:2181\nversion=1"
	classic = "server.1=a:1:2,server.2=b:1:2:observer"
)

func TestZooKeeperFiles(t *testing.T) {
	for _, test := range []struct {
		name, lines  string
		files        Files
		stored, want string
	}{
		{"classic lines", classic, Files{}, stored, bare + "0"},
		{"classic lines and reconfig", classic, Files{Reconfig: true}, stored, bare + "200000000"},
		{"a member that the file lacks", "server.1=a:1:2", Files{}, stored, bare + "0"},
		{"standalone", "server.1=localhost:1:2;2181", Files{Standalone: true}, local, ""},
		{"a standalone server that has grown", "server.1=a:1:2", Files{Standalone: true}, stored, bare + "0"},
		{"ports in the lines", "server.1=a:1:2;2181,server.2=b:1:2:observer;b:2181", Files{}, stored,
			"server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2:observer;b:2181\nweight.1=2\nversion=0"},
		{"a reconfig has added a server", "server.1=a:1:2", Files{Reconfig: true}, stored, bare + "200000000"},
		{"a server was added to lines with ports", "server.1=a:1:2;a:2181", Files{Reconfig: true}, stored, stored},
		{"only some lines have ports", "server.1=a:1:2;2181,server.2=b:1:2:observer", Files{}, stored, bare + "0"},
		{"ports in lines on loopback", "server.1=localhost:1:2;localhost:2181", Files{Reconfig: true}, local, local},
		{"a reconfig has changed a port", "server.1=a:1:2;2180,server.2=b:1:2:observer;b:2181", Files{Reconfig: true}, stored, stored},
		{"a reconfig has added a port", "server.1=a:1:2", Files{Reconfig: true}, "server.1=a:1:2:participant;2181\nversion=1",
			"server.1=a:1:2:participant;0.0.0.0:2181\nversion=1"},
	} {
		var err error
		test.files.Lines, err = wire.ParseEnsemble(test.lines)
		require.NoError(t, err)
		p := Policy{ZooKeeper: &test.files}
		if got := p.Show(test.stored, Client{Address: "10.0.0.1"}); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestClientAddress(t *testing.T) {
	member := wire.EnsembleServer{Number: 1, Host: "a", ClientHost: "a", ClientPort: 2181}
	for _, test := range []struct {
		line          string
		own, reconfig bool
		want          string
	}{
		{"server.1=a:1:2", false, false, ""},
		{"server.1=a:1:2", true, false, "a:2181"},
		{"server.1=a:1:2", true, true, ""},
		{"server.1=a:1:2;2181", false, false, "0.0.0.0:2181"},
		{"server.1=a:1:2;a:2181", false, true, "a:2181"},
	} {
		lines, err := wire.ParseEnsemble(test.line)
		require.NoError(t, err)
		files := Files{Lines: lines, Reconfig: test.reconfig}
		if got := files.ClientAddress(member, test.own); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestNodeTable(t *testing.T) {
	const hidden = bare + "200000000"
	for _, test := range []struct {
		name         string
		policy       Policy
		client       Client
		stored, want string
	}{
		{"usual", Policy{TLSElsewhere: true}, Client{Address: "10.0.0.1"}, stored, stored},
		{"setting", Policy{HideAddresses: true}, Client{Address: "10.0.0.1"}, stored, hidden},
		{"balancer", Policy{}, Client{Address: "10.0.0.1", Routed: true}, stored, hidden},
		{"TLS on a port of its own", Policy{TLSElsewhere: true}, Client{Address: "10.0.0.1", TLS: true}, stored, hidden},
		{"TLS on the listed port", Policy{}, Client{Address: "10.0.0.1", TLS: true}, stored, stored},
		{"loopback from this machine", Policy{}, Client{Address: "::1"}, local, local},
		{"loopback from another", Policy{}, Client{Address: "10.0.0.1"}, local, "server.1=localhost:1:2:participant\nversion=1"},
	} {
		if got := test.policy.Show(test.stored, test.client); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestBalancersClientsGetNoAddressesOfAZooCfg(t *testing.T) {
	const line = "server.1=10.0.0.1:2888:3888:participant"
	p := Policy{ZooKeeper: &Files{}}
	if got := p.Show(line+";0.0.0.0:2181\nversion=7", Client{Routed: true}); got != line+"\nversion=0" {
		t.Errorf("got %q", got)
	}
}

// TestNoListIsPartial tries every way in which two members can be stored and written.
func TestNoListIsPartial(t *testing.T) {
	forms := []string{"", ";2181", ";0.0.0.0:2181", ";h:2181", ";other:2182"}
	var pairs []string
	for _, first := range forms {
		for _, second := range forms {
			pairs = append(pairs, "server.1=h:1:2:participant"+first+"\nserver.2=h:3:4:participant"+second)
		}
	}
	policies := []Policy{{}}
	for _, pair := range pairs {
		lines, err := wire.ParseEnsemble(pair)
		require.NoError(t, err)
		for _, files := range []Files{{Lines: lines}, {Lines: lines[:1]}, {Lines: lines, Reconfig: true}, {Lines: lines[:1], Reconfig: true}} {
			policies = append(policies, Policy{ZooKeeper: &files})
		}
	}
	for _, policy := range policies {
		for _, text := range pairs {
			shown := policy.Show(text, Client{})
			require.NotEqual(t, 1, strings.Count(shown, ";"), "%q with %+v", shown, policy.ZooKeeper)
		}
	}
}

func TestSameHost(t *testing.T) {
	require.True(t, SameHost("zk1.example", "ZK1.Example"))
	require.True(t, SameHost("::1", "0:0:0:0:0:0:0:1"))
	require.False(t, SameHost("zk1", "zk2"))
}

func TestSameAddresses(t *testing.T) {
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"h:1:2:participant;h:2181", "h:1:2;2181", true},
		{"h:1:2:participant;h:2181", "H:1:2:participant;0.0.0.0:2181", true},
		{"[::1]:1:2:participant;[::1]:2181", "[0:0:0:0:0:0:0:1]:1:2:participant;[::]:2181", true},
		{"h:1:2:participant;c:2181", "h:1:2:participant;C:2181", true},
		{"h:1:2:participant;h:2181", "h:1:2:participant;c:2181", false},
		{"h:1:2:participant;h:2181", "h:1:2:participant;2182", false},
		{"h:1:2:participant;h:2181", "h:1:2:participant", false},
		{"h:1:2:participant;h:2181", "h:1:2:observer;2181", false},
		{"h:1:2:participant;h:2181", "h:1:3:participant;2181", false},
		{"h:1:2:participant", "", false},
	} {
		require.Equal(t, test.same, SameAddresses(test.a, test.b), "%+v", test)
	}
}
