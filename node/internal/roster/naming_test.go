package roster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// greetFollower returns the error with which a server is refused on leader_port.
func greetFollower(r *Roster, h Hello) error {
	h.Follows = true
	_, err := r.CheckHello(&h)
	return err
}

func TestNamedGuestMustAnswerAtItsAddress(t *testing.T) {
	_, r, _ := rosters()
	future := []zab.Member{{ID: 4, Address: "d:1:2"}}
	require.False(t, r.SetAddressesToVerify(future), "it is not connected")

	guest := Hello{Server: 4, At: parsed("server.4=0.0.0.0:1:2"), Incarnation: zab.Incarnation{4}}
	_, err := r.CheckHello(&guest)
	require.NoError(t, err)
	require.Error(t, greetFollower(r, guest))
	require.True(t, r.SetAddressesToVerify(future))
	require.False(t, r.SetAddressesToVerify(future), "a second request does not wait again")
	contacts := contactList(r.Contacts())
	require.Equal(t, "d:2", contacts[contacts.index(4)].Addresses[0].ElectionAddress)

	r.NoteDialAnswered(4, guest.Incarnation, "elsewhere:2")
	r.NoteDialAnswered(4, zab.Incarnation{5}, "d:2")
	require.Error(t, greetFollower(r, guest))
	r.NoteDialAnswered(4, guest.Incarnation, "d:2")
	require.NoError(t, greetFollower(r, guest))

	r.ForgetDepartedServer(4)
	r.NoteDialAnswered(4, guest.Incarnation, "d:2")
	require.Error(t, greetFollower(r, guest), "it has left")
}

func TestRemovedServerNeedsANewPermission(t *testing.T) {
	table := []zab.Member{{ID: 1, Voter: true, Address: "a:1:2"}, {ID: 2, Voter: true, Address: "b:1:2"}}
	without := &zab.Configuration{Cluster: [16]byte{7}, Members: table[:1], Table: 5}
	removed := Hello{Server: 2, At: parsed("server.2=b:1:2"), Incarnation: zab.Incarnation{2}, Cluster: without.Cluster, Removed: true}
	start := func(o Options) *Roster {
		r := New(o)
		r.SetConfigurations(without, []*zab.Configuration{without}, noneConnected)
		r.NoteDialAnswered(2, removed.Incarnation, "b:2")
		return r
	}
	r := start(Options{Self: 1, Table: table, TableHash: 5, Open: true})
	unaware := removed
	unaware.Removed = false
	require.NoError(t, greetFollower(r, unaware), "it must learn of its removal")
	require.ErrorContains(t, greetFollower(r, removed), "no longer a member")
	r.ForgetDepartedServer(2)
	r.NoteDialAnswered(2, removed.Incarnation, "b:2")
	require.ErrorContains(t, greetFollower(r, removed), "no longer a member")

	invited := removed
	invited.Permission = LetIn
	require.NoError(t, greetFollower(r, invited))
	require.NoError(t, greetFollower(start(Options{Self: 1, Table: table, TableHash: 6}), removed), "an edited table lists it")
}

// Server 2 has joined by command, so no node table lists it.
func TestRemovedServerLosesItsPass(t *testing.T) {
	members := []zab.Member{{ID: 1, Voter: true, Address: "a:1:2"}, {ID: 2, Voter: true, Address: "b:1:2", Incarnation: zab.Incarnation{2}}}
	r := New(Options{Self: 1, Table: members[:1], TableHash: 5})
	for _, now := range [][]zab.Member{members, members[:1]} {
		cfg := &zab.Configuration{Cluster: [16]byte{7}, Members: now, Table: 5}
		r.SetConfigurations(cfg, []*zab.Configuration{cfg}, func(zxid.ServerID) bool { return true })
	}
	unaware := Hello{Server: 2, At: parsed("server.2=b:1:2"), Incarnation: zab.Incarnation{2}, Cluster: [16]byte{7}}
	removed, stranger := unaware, unaware
	removed.Removed, stranger.Incarnation = true, zab.Incarnation{9}

	require.Error(t, greetFollower(r, stranger))
	require.NoError(t, greetFollower(r, unaware), "it must learn of its removal")
	require.ErrorContains(t, greetFollower(r, removed), "no longer a member")
	require.ErrorContains(t, greetFollower(r, unaware), "has no token", "a restart with --join forgets the removal")
}

func TestEmptyAddressNamesNoGuest(t *testing.T) {
	_, r, _ := rosters()
	guest := Hello{Server: 4, At: parsed("server.4=d:1:2"), Incarnation: zab.Incarnation{4}}
	_, err := r.CheckHello(&guest)
	require.NoError(t, err)
	r.NoteDialAnswered(4, guest.Incarnation, "")
	require.Error(t, greetFollower(r, guest))

	require.True(t, r.SetAddressesToVerify([]zab.Member{{ID: 4, Address: "d:1:2"}}))
	require.False(t, r.SetAddressesToVerify([]zab.Member{{ID: 4, Address: "0.0.0.0:1:2"}}))
	require.Error(t, greetFollower(r, guest))
}
