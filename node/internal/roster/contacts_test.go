package roster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// storedAt returns a configuration of the servers 1, 2 and so on.
func storedAt(addresses string) *zab.Configuration {
	cfg := &zab.Configuration{Cluster: [16]byte{7}}
	for i, address := range strings.Fields(addresses) {
		cfg.Members = append(cfg.Members, zab.Member{ID: zxid.ServerID(i + 1), Voter: true, Address: address})
	}
	return cfg
}

// commitMembers gives a roster new members, while all servers are connected.
func commitMembers(r *Roster, addresses string) {
	cfg := storedAt(addresses)
	r.SetConfigurations(cfg, []*zab.Configuration{cfg}, func(zxid.ServerID) bool { return true })
}

func dialledBy(r *Roster) (addresses []string) {
	for _, contact := range r.Contacts() {
		for _, at := range contact.Addresses {
			addresses = append(addresses, at.ElectionAddress)
		}
	}
	return addresses
}

const (
	production = "a1:1:2;3 a2:1:2;3 a3:1:2;3"
	staging    = "b1:1:2;3 b2:1:2;3 b3:1:2;3"
)

func TestOnlySettingsLeadToACluster(t *testing.T) {
	for name, test := range map[string]struct {
		table string
		dials bool
	}{
		"other hosts":                   {staging, false},
		"other hosts, and 0.0.0.0":      {"0.0.0.0:1:2 b2:1:2", false},
		"other ports":                   {"a1:11:12;13 a2:11:12;13", false},
		"swapped hosts":                 {"a2:1:2 a1:1:2", false},
		"only its own address":          {"a1:1:2 b2:1:2", true},
		"only another member's address": {"b1:1:2 a2:1:2", true},
		"new ports between the servers": {"a1:11:12;3 a2:11:12;3", true},
	} {
		r := New(Options{Self: 1, Table: storedAt(test.table).Members})
		commitMembers(r, production)
		require.Equal(t, test.dials, len(dialledBy(r)) > 0, name)
		require.Equal(t, test.dials, !r.TableContradictsStoredAddresses(), name)
	}
}

func TestMemberThatCallsLeadsToTheOthers(t *testing.T) {
	r := New(Options{Self: 1, Table: storedAt(staging).Members})
	commitMembers(r, production)
	r.SetAnnouncedAddress(2, parsed("server.2=a2:1:2"))
	require.Equal(t, []string{"a2:2", "a3:2"}, dialledBy(r))
}

func TestRemovedCopyIsNotDialledAtItsOriginal(t *testing.T) {
	r := New(Options{Self: 1, Table: storedAt(staging).Members})
	commitMembers(r, production)
	r.SetAnnouncedAddress(3, parsed("server.3=b3:1:2"))
	commitMembers(r, "b1:1:2 b2:1:2")
	require.Equal(t, []string{"b2:2", "b3:2"}, dialledBy(r))
}

// A new pod replays the history from before its cluster has moved.
func TestGuestFollowsMembersForwardOnly(t *testing.T) {
	r := New(Options{Self: 4, Joins: true, Table: storedAt(staging).Members})
	commitMembers(r, production)
	require.Empty(t, dialledBy(r))
	commitMembers(r, staging)
	commitMembers(r, "c1:1:2 c2:1:2 c3:1:2")
	require.Equal(t, []string{"c1:2", "c2:2", "c3:2"}, dialledBy(r))
}
