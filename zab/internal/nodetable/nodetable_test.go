package nodetable

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func voters(addresses ...string) (rows []Row) {
	for i, address := range addresses {
		rows = append(rows, Row{ID: zxid.ServerID(i + 1), Voter: true, Address: address})
	}
	return rows
}

func TestAnotherSpellingIsNoChange(t *testing.T) {
	s := Situation{Self: 1, Table: Table{Rows: voters("a", "b", "c"), Hash: 7}, Members: voters("a", "b", "C"), Follows: 6,
		Connected: []Server{{ID: 1, Table: 7, Votes: true}, {ID: 2, Table: 7, Votes: true}}, SameAddress: strings.EqualFold}
	require.Nil(t, s.Request())
	require.Equal(t, Follow, s.Next().Action, "the leader must not wait for server 3")
	s.Members[2].Address = "d"
	require.Equal(t, &Request{Changes: []zxid.ServerID{3}, Awaits: []zxid.ServerID{3}}, s.Request())
}

// A table that was read before a reconfig must not ask to undo it.
func TestAChangedAddressOutdatesARewrittenTable(t *testing.T) {
	before := voters("a", "b", "c")
	s := Situation{Self: 1, Table: Table{Rows: before, Hash: 7, WrittenFor: before}, Members: voters("a", "b", "d"), Follows: 6}
	require.Nil(t, s.Request())

	s.Table.WrittenFor, s.Members = voters(""), voters("a")
	require.Equal(t, &Request{Adds: []zxid.ServerID{2, 3}}, s.Request(), "a standalone server has only got its first address")
}
