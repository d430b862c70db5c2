package migration

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestLearnerChoosesItsServerNumber checks the number with which a Learner joins. Voters refuse votes from lower numbers.
func TestLearnerChoosesItsServerNumber(t *testing.T) {
	for _, c := range []struct {
		text string
		want int64
	}{
		{"", 200},
		{"server.0=a:1:2\nserver.1=b:1:2\nserver.2=c:1:2", 200},
		{"server.1=a:1:2\nserver.202=127.0.0.1:5:6:observer;n:2181", 200}, // after an interrupted migration
		{"server.1=a:1:2\nserver.201=b:1:2:observer", 202},
		{"server.1=a:1:2\nserver.254=b:1:2", 255},
	} {
		members, err := wire.ParseEnsemble(c.text)
		require.NoError(t, err)
		var l learner.Learner
		if Complete(&l, members); l.Number != c.want {
			t.Errorf("%q: joins as server %d, want %d", c.text, l.Number, c.want)
		}
	}
}

// TestAddressesOfAMember checks which hosts are tried for a server whose line has the address 0.0.0.0.
func TestAddressesOfAMember(t *testing.T) {
	members, err := wire.ParseEnsemble("server.1=0.0.0.0:1:2;2181\nserver.2=zk2:1:2|zk2b:3:4\nserver.3=zk3:1:2")
	require.NoError(t, err)
	for _, c := range []struct {
		server int
		named  string
		want   string
	}{
		{0, "zk3:2181 zk2:2181 zk1:2181", "zk1:1"},
		{0, "zk3:2181", "zk3:1"},
		{0, "10.0.0.1:2181 10.0.0.2:2181", "10.0.0.1:1 10.0.0.2:1"},
		{1, "zk1:2181", "zk2:1 zk2b:3"},
	} {
		var got []string
		for _, a := range addressesOf(&members[c.server], members, strings.Fields(c.named)) {
			got = append(got, a.Quorum())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("server %d among %s: got %q, want %s", c.server+1, c.named, got, c.want)
		}
	}
}

// TestAnnouncementOfManyAddresses checks that lines of ZooKeeper servers become lines that a cluster accepts.
func TestAnnouncementOfManyAddresses(t *testing.T) {
	ensemble, err := wire.ParseEnsemble("server.1=a:1:2|b:1:2:participant;0.0.0.0:2181;0.0.0.0:2281")
	want := []string{"server.201=127.0.0.1:1:2:observer;a:2181"}
	if got := announcement(nil, ensemble); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
