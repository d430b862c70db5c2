package roster

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func helloThatCallsOnly(id zxid.ServerID) *Hello {
	return &Hello{Server: id, Incarnation: zab.Incarnation{9}, At: parsed(fmt.Sprintf("server.%d=d:1:2", id)), CallsOnly: true}
}

// rosterWithLargeNumbers has a member and a row of the node table in the range of commands.
func rosterWithLargeNumbers() *Roster {
	r := New(Options{Self: 1, Table: []zab.Member{{ID: 1}, {ID: 2, Address: "a:1:2"}, {ID: FirstTransientID + 2, Address: "c:1:2"}}})
	cfg := &zab.Configuration{Cluster: [16]byte{7}, Members: []zab.Member{
		{ID: 1, Voter: true},
		{ID: 2, Voter: true, Address: "a:1:2", Incarnation: zab.Incarnation{9}},
		{ID: FirstTransientID + 1, Voter: true, Address: "b:1:2", Incarnation: zab.Incarnation{9}},
	}}
	r.SetConfigurations(cfg, []*zab.Configuration{cfg}, noneConnected)
	return r
}

func TestWhoGetsAReturnConnection(t *testing.T) {
	const mustAnswer = "must accept connections at its address"
	for name, test := range map[string]struct {
		id         zxid.ServerID
		permission Permission
		proof      string
		refusal    string
	}{
		"a command with its lease":       {id: FirstTransientID, permission: LetIn},
		"a command with an unused token": {id: FirstTransientID, permission: Invited},
		"a command without a token":      {id: FirstTransientID, refusal: "has no token"},
		"a command with a wrong token":   {id: FirstTransientID, proof: "x", refusal: "token is not valid"},
		"a member":                       {id: 2, permission: LetIn, refusal: mustAnswer},
		"a joining server":               {id: 4, permission: LetIn, refusal: mustAnswer},
		"a member with a large number":   {id: FirstTransientID + 1, permission: LetIn, refusal: mustAnswer},
		"a row with a large number":      {id: FirstTransientID + 2, permission: LetIn, refusal: mustAnswer},
	} {
		t.Run(name, func(t *testing.T) {
			r := rosterWithLargeNumbers()
			h := helloThatCallsOnly(test.id)
			_, err := r.CheckHello(h)
			require.NoError(t, err, "anybody may take part in elections")
			contacts := contactList(r.Contacts())
			isDialled := len(contacts[contacts.index(test.id)].Addresses) > 0
			require.Equal(t, test.refusal == mustAnswer, isDialled)

			h.Receives, h.Permission, h.Proof = true, test.permission, []byte(test.proof)
			_, err = r.CheckHello(h)
			if test.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.refusal)
			}
		})
	}
}

func TestReturnConnectionEarnsNoPassForTheData(t *testing.T) {
	r := rosterWithLargeNumbers()
	h := helloThatCallsOnly(FirstTransientID)
	h.Receives, h.Permission = true, LetIn
	_, err := r.CheckHello(h)
	require.NoError(t, err)

	revoked := helloThatCallsOnly(FirstTransientID)
	revoked.Follows = true
	_, err = r.CheckHello(revoked)
	require.ErrorContains(t, err, "has no token")
}

func TestCommandOfAnEarlierReleaseIsDialled(t *testing.T) {
	r := rosterWithLargeNumbers()
	h := helloThatCallsOnly(FirstTransientID)
	h.CallsOnly = false
	_, err := r.CheckHello(h)
	require.NoError(t, err)
	require.Contains(t, r.Contacts(), addressing.Contact{ID: FirstTransientID, Addresses: []addressing.PeerAddresses{{ElectionAddress: "d:2", LeaderAddress: "d:1"}}})
}
