package roster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// runningRoster returns server 1 of a cluster with the voters 1 and 2 and the observer 3, on hosts a1 to a3. Its node table has server 2
// on host b2, and a server 4.
func runningRoster() (*Roster, *zab.Configuration) {
	cfg := &zab.Configuration{Cluster: [16]byte{7}}
	var table []zab.Member
	for i, host := range []string{"a1", "b2", "a3", "a4"} {
		id := zxid.ServerID(i + 1)
		table = append(table, zab.Member{ID: id, Voter: id != 3, Address: host + ":1:2"})
		if id < 4 {
			cfg.Members = append(cfg.Members, zab.Member{ID: id, Voter: id != 3, Address: fmt.Sprintf("a%d:1:2", id), Incarnation: zab.Incarnation{byte(id)}})
		}
	}
	r := New(Options{Self: 1, Table: table})
	r.SetConfigurations(cfg, []*zab.Configuration{cfg}, noneConnected)
	return r, cfg
}

func TestEmptyServersMustAnswerAtTheirAddress(t *testing.T) {
	empty, outsider := zab.Incarnation{8}, zab.Incarnation{9}
	for id, address := range map[zxid.ServerID]string{2: "a2:2", 3: "a3:2", 4: "a4:2"} {
		r, _ := runningRoster()
		follows := func(inc zab.Incarnation) error { // both claim the right address
			_, err := r.CheckHello(&Hello{Server: id, Incarnation: inc, Follows: true, At: parsed(fmt.Sprintf("server.%d=a%d:1:2", id, id))})
			return err
		}
		r.NoteDialAnswered(id, outsider, "elsewhere:2")
		if err := follows(empty); err == nil {
			t.Errorf("server %d follows before it has answered", id)
		}
		r.NoteDialAnswered(id, empty, address)
		if err := follows(empty); err != nil {
			t.Errorf("server %d has answered: %v", id, err)
		}
		if err := follows(outsider); err == nil || !strings.Contains(err.Error(), "not the one that answers at "+address) {
			t.Errorf("an outsider with the number %d: %v", id, err)
		}
	}
}

func TestOnlyAMovedServerNeedsReplacing(t *testing.T) {
	for host, moved := range map[string]bool{"a3": false, "0.0.0.0": false, "elsewhere": true} {
		r, _ := runningRoster()
		_, err := r.CheckHello(&Hello{Server: 3, Incarnation: zab.Incarnation{8}, At: parsed("server.3=" + host + ":1:2")})
		require.ErrorContains(t, err, "not the one that answers at a3:2")
		require.Equal(t, moved, strings.Contains(err.Error(), "node replace"), err)
	}
}

// One server's table is enough for a copy of the data, but not for a vote.
func TestOneTableGivesNoVote(t *testing.T) {
	r, cfg := runningRoster()
	moved := Hello{Server: 2, Incarnation: zab.Incarnation{8}, Dialled: true, Address: "b2:2"}
	if _, err := r.CheckHello(&moved); err == nil {
		t.Error("the member's address is not tried, although it may lead to the same server")
	}
	if _, err := r.CheckHello(&moved); err != nil {
		t.Errorf("at the address in the node table: %v", err)
	}
	voter := cfg.Member(2)
	if r.View().HasAnsweredAtAddress(voter, moved.Incarnation) {
		t.Error("it gets the vote before the members have followed the table")
	}
	if voter.Address = "b2:1:2"; !r.View().HasAnsweredAtAddress(voter, moved.Incarnation) {
		t.Error("it gets no vote after the members have followed the table")
	}
}

// A server that has lost its disk cannot tell outsiders from founders at first. They must not keep the members out.
func TestMembersDisplaceOutsiders(t *testing.T) {
	table, _ := runningRoster()
	r := New(Options{Self: 1, Table: table.opt.Table})
	member, outsider := zab.Incarnation{2}, zab.Incarnation{9}
	r.NoteDialAnswered(2, member, "b2:2")
	if v, err := r.CheckHello(&Hello{Server: 2, Incarnation: member, Present: outsider}); err != nil || !v.Replace {
		t.Errorf("the member after the outsider: %+v, %v", v, err)
	}
	for _, hello := range []Hello{{Present: member}, {Follows: true}} {
		hello.Server, hello.Incarnation = 2, outsider
		if _, err := r.CheckHello(&hello); err == nil {
			t.Errorf("accepted: %+v", hello)
		}
	}
}

// An empty server may connect while a guest with the same number is reconnecting. It must not keep the guest out.
func TestGuestsDisplaceOutsiders(t *testing.T) {
	r, cfg := runningRoster()
	guest := Hello{Server: 5, Incarnation: zab.Incarnation{5}, Cluster: cfg.Cluster, At: parsed("server.5=a5:1:2")}
	outsider := Hello{Server: 5, Incarnation: zab.Incarnation{9}, At: parsed("server.5=x5:1:2")}
	_, err := r.CheckHello(&outsider)
	require.NoError(t, err)
	guest.Present, outsider.Present = outsider.Incarnation, guest.Incarnation
	if v, err := r.CheckHello(&guest); err != nil || !v.Replace {
		t.Errorf("the guest after the outsider: %+v, %v", v, err)
	}
	if v, err := r.CheckHello(&guest); err != nil || !v.Replace { // its first handshake may have failed, so the outsider is still connected
		t.Errorf("the guest's second attempt: %+v, %v", v, err)
	}
	if _, err := r.CheckHello(&outsider); err == nil {
		t.Error("the outsider has displaced the guest")
	}
	if pass, _ := r.Guest(5); pass.At.Host != "a5" {
		t.Errorf("the guest is dialled at %s", pass.At.Host)
	}
}

// While servers are restarted with an edited table, the leader may be the last one to get it.
func TestTableOfAnotherMemberGivesData(t *testing.T) {
	r, cfg := runningRoster()
	moved := Hello{Server: 2, Incarnation: zab.Incarnation{8}, Follows: true, TableHash: 6, At: parsed("server.2=c2:1:2")}
	r.NoteDialAnswered(2, moved.Incarnation, "c2:2")
	if v, err := r.CheckHello(&moved); err == nil || v.Moved {
		t.Errorf("before a member has its table: %+v, %v", v, err)
	}
	_, err := r.CheckHello(&Hello{Server: 3, Incarnation: zab.Incarnation{3}, Cluster: cfg.Cluster, TableHash: 6})
	require.NoError(t, err)
	if v, err := r.CheckHello(&moved); err != nil || !v.Moved || r.View().HasAnsweredAtAddress(cfg.Member(2), moved.Incarnation) {
		t.Errorf("want data, but no vote: %+v, %v", v, err)
	}
}

// The files may be edited long before the server moves.
func TestServerLearnsTheEditedHostOnlyThere(t *testing.T) {
	for _, host := range []string{"a2", "c2"} {
		r, cfg := runningRoster()
		r.SetTableFileAddress(2, parsed("server.2=c2:1:2"))
		call := runOf(cfg, "0.0.0.0", 2)
		_, err := r.CheckHello(call)
		require.ErrorContains(t, err, "has not answered yet")
		greet(t, r, answerOf(call, host+":2"))
		verdict, err := r.CheckHello(call)
		require.NoError(t, err)
		require.Equal(t, host, verdict.ReachedAt)
	}
}
