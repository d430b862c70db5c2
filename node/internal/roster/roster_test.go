package roster

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func allConnected(zxid.ServerID) bool { return true }

// withVoter returns cfg with another voter.
func withVoter(cfg *zab.Configuration, id zxid.ServerID) *zab.Configuration {
	added := zab.Member{ID: id, Voter: true, Incarnation: zab.Incarnation{byte(id)}, Address: fmt.Sprintf("a%d:1:2", id)}
	return &zab.Configuration{Cluster: cfg.Cluster, Members: append(slices.Clone(cfg.Members), added)}
}

func TestLifeCycleOfARecord(t *testing.T) {
	r, before := runningRoster()
	after := withVoter(before, 5)
	configure := func(connected func(zxid.ServerID) bool, inForce ...*zab.Configuration) func() {
		return func() { r.SetConfigurations(inForce[0], inForce, connected) }
	}
	sweep := func(connected func(zxid.ServerID) bool) func() {
		return func() { r.ForgetDisconnected(connected) }
	}
	greet := func() {
		_, err := r.CheckHello(&Hello{Server: 5, Incarnation: zab.Incarnation{5}, At: parsed("server.5=a5:1:2")})
		require.NoError(t, err)
	}
	for _, step := range []struct {
		what     string
		do       func()
		relation Relation
		known    bool
	}{
		{"it connects", greet, Guest, true},
		{"it is missing once", sweep(noneConnected), Guest, true},
		{"it is back", sweep(allConnected), Guest, true},
		{"it is missing once more", sweep(noneConnected), Guest, true},
		{"it is being added", configure(noneConnected, before, after), AddedGuest, true},
		{"that record is lost", configure(noneConnected, before), Guest, true},
		{"it is added", configure(noneConnected, after), AddedGuest, true},
		{"it is missing twice", sweep(noneConnected), Member, true},
		{"it stays away", func() { r.ForgetDisconnected(noneConnected); r.ForgetDisconnected(noneConnected) }, Member, true},
		{"it is removed while it runs", configure(allConnected, before), Guest, true},
		{"it is added again", configure(noneConnected, after), AddedGuest, true},
		{"it stops", func() { r.ForgetDisconnected(noneConnected); r.ForgetDisconnected(noneConnected) }, Member, true},
		{"it is removed while it is down", configure(noneConnected, before), Outsider, true},
		{"it never returns", func() { r.ForgetDisconnected(noneConnected); r.ForgetDisconnected(noneConnected) }, Outsider, false},
	} {
		step.do()
		relation := r.find(5).relation
		known := r.servers[5] != nil
		if relation != step.relation || known != step.known {
			t.Fatalf("%s: relation %d and known %v, want %d and %v", step.what, relation, known, step.relation, step.known)
		}
		dialled := slices.ContainsFunc(r.Contacts(), func(c addressing.Contact) bool { return c.ID == 5 })
		if dialled != (relation != Outsider) {
			t.Fatalf("%s: dialled is %v", step.what, dialled)
		}
	}
	if r.find(4).listed == nil {
		t.Error("a server of the node table was forgotten")
	}
}

// Whatever answers at an address can claim any number. That must neither fill the memory nor keep real servers out.
func TestOutsidersAreLimitedAndForgotten(t *testing.T) {
	r, cfg := runningRoster()
	records := len(r.servers)
	refusal := Failure{Text: "refused", Explanation: "refused"}
	for id := range zxid.ServerID(2 * recordsMax) {
		r.NoteDialAnswered(100+id, zab.Incarnation{1}, "a2:2")
		r.NoteConnectFailure(Endpoint{Dialled: true, Server: 100 + id}, refusal)
		r.NoteConnectFailure(Endpoint{Host: fmt.Sprint("host", id)}, refusal)
	}
	if len(r.servers) > recordsMax || len(r.callers) > callersMax {
		t.Errorf("%d records and %d callers", len(r.servers), len(r.callers))
	}
	v, err := r.CheckHello(&Hello{Server: 5, Cluster: cfg.Cluster, At: parsed("server.5=a5:1:2")})
	if err != nil || !v.NewGuest {
		t.Errorf("a guest of a full roster: %+v, %v", v, err)
	}
	for range callerSweeps {
		r.ForgetDisconnected(noneConnected)
	}
	if len(r.servers) != records || len(r.callers) != 0 || r.AnyConnectionProblem() != "" {
		t.Errorf("%d records are left, want %d; %d callers; problem %q", len(r.servers), records, len(r.callers), r.AnyConnectionProblem())
	}
}

// The event loop reads a view while other goroutines change the roster.
func TestViewNeverChanges(t *testing.T) {
	r, cfg := runningRoster()
	first, second := zab.Incarnation{8}, zab.Incarnation{9}
	r.NoteDialAnswered(2, first, "a2:2")
	view := r.View()
	r.NoteDialAnswered(2, second, "a2:2")
	r.SetAnnouncedAddress(2, parsed("server.2=a2:1:2;2181"))
	voter := cfg.Member(2)
	if !view.HasAnsweredAtAddress(voter, first) || view.HasAnsweredAtAddress(voter, second) || view.AddressWithClientPorts(voter, cfg) != voter.Address {
		t.Error("the old view has changed")
	}
	view = r.View()
	if view.HasAnsweredAtAddress(voter, first) || !view.HasAnsweredAtAddress(voter, second) || view.AddressWithClientPorts(voter, cfg) != "a2:1:2:participant;a2:2181" {
		t.Error("the new view lacks the changes")
	}
}

func TestMisdirections(t *testing.T) {
	const self, other = 1, 2
	for _, test := range []struct {
		name                      string
		id                        zxid.ServerID
		stored, listed, announced string
		want                      []ClientAddressMismatch
	}{
		{"another spelling", other, ";2181", ";h:2181", ";h:2181", nil},
		{"not announced", other, ";2191", "", "", nil},
		{"another port", self, ";2191", "", ";2181", []ClientAddressMismatch{{self, "h:2191", "h:2181"}}},
		{"another secure port", self, ";;2291", "", ";;2281", []ClientAddressMismatch{{self, "h:2291", "h:2281"}}},
		{"a host of its own", self, ";c:2181", ";h:2181", ";h:2181", []ClientAddressMismatch{{self, "c:2181", "h:2181"}}},
		{"back to the server's host", other, ";2181", ";c:2181", ";c:2181", []ClientAddressMismatch{{other, "h:2181", "c:2181"}}},
		{"behind NAT, seen by others", other, ";h:2181", ";h:2181", ";private:2181", nil},
		{"behind NAT, seen by itself", self, ";h:2181", ";private:2181", ";private:2181", nil},
	} {
		const servers = "h:1:2:participant"
		cfg := &zab.Configuration{Members: []zab.Member{{ID: test.id, Voter: true, Address: servers + test.stored}}}
		r := New(Options{Self: self, Table: []zab.Member{{ID: test.id, Voter: true, Address: servers + test.listed}}})
		r.SetConfigurations(cfg, []*zab.Configuration{cfg}, allConnected)
		r.SetAnnouncedAddress(test.id, parsed(fmt.Sprintf("server.%d=%s%s", test.id, servers, test.announced)))
		require.Equal(t, test.want, r.View().ClientAddressMismatches(cfg, self), test.name)
	}
}

func parsed(line string) wire.EnsembleServer {
	at, _ := addressing.ParseServerLine(line)
	return at
}

func TestSecurePortsAreCompleted(t *testing.T) {
	const servers = "h:1:2:participant"
	for _, test := range []struct{ name, earlier, stored, listed, announced, want string }{
		{"TLS only", "", ";;h:2281", ";;h:2281", ";;h:2281", ";;h:2281"},
		{"a server that announces its secure port as the client port", "", ";;h:2281", ";;h:2281", ";2281", ";;h:2281"},
		{"a leader has filled that in", "", ";h:2281;h:2281", ";;h:2281", ";2281", ";;h:2281"},
		{"stored as the client port", "", ";h:2281", ";;h:2281", ";;h:2281", ";;h:2281"},
		{"stored without it", "", ";h:2181", ";h:2181;h:2281", ";h:2181;h:2281", ";h:2181;h:2281"},
		{"stored with clientPort", "", ";h:2181", ";;h:2281", ";2181;h:2281", ";;h:2281"},
		{"no line has it", "", "", "", ";2281", ";h:2281"},
		{"edited", "", ";h:2181;h:2281", ";h:2181;h:2282", ";h:2181;h:2282", ";h:2181;h:2282"},
		{"edited only here", "", ";h:2181;h:2281", ";h:2181;h:2282", ";h:2181;h:2281", ";h:2181;h:2281"},
		{"removed by an edit", "", ";h:2181;h:2281", ";h:2181", ";h:2181", ";h:2181"},
		{"moved by a reconfig", ";h:2181;h:2281", ";2181;2282", ";h:2181;h:2281", ";h:2181;h:2281", ";2181;2282"},
		{"added by a reconfig", ";h:2181", ";2181;2281", ";h:2181", ";h:2181", ";2181;2281"},
		{"the plain port closed by a reconfig", ";h:2181;h:2281", ";;2281", ";;h:2281", ";h:2181;h:2281", ";;2281"},
	} {
		r := New(Options{Self: 1, TableHash: 5, Table: []zab.Member{{ID: 2, Voter: true, Address: servers + test.listed}}})
		var cfg *zab.Configuration
		for _, clients := range []string{cmp.Or(test.earlier, test.stored), test.stored} {
			cfg = &zab.Configuration{Members: []zab.Member{{ID: 2, Voter: true, Address: servers + clients}}}
			r.SetConfigurations(cfg, []*zab.Configuration{cfg}, allConnected)
		}
		r.SetAnnouncedAddress(2, parsed("server.2="+servers+test.announced))
		completed := cfg.Members[0]
		completed.Address = r.View().AddressWithClientPorts(&completed, cfg)
		require.Equal(t, servers+test.want, completed.Address, test.name)
		require.Equal(t, completed.Address, r.View().AddressWithClientPorts(&completed, cfg), "again: "+test.name)
		require.NotZero(t, parsed(r.View().ServerLineForCommands(&completed, cfg)).ClientPort, "for commands: "+test.name)
	}
}
