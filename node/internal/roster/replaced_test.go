package roster

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// In runningRoster, server 2 has the data directory 2 at a2, and the node table still has it at b2.
var formerDirectory = zab.Incarnation{22}

func TestReplacedDirectoryIsRefused(t *testing.T) {
	const committedAt = zxid.Zxid(100)
	for name, test := range map[string]struct {
		hello   Hello
		refused bool
	}{
		"it calls":                           {Hello{VotesAsOf: 50}, true},
		"it follows":                         {Hello{VotesAsOf: 50, Follows: true}, true},
		"it answers at the member's address": {Hello{VotesAsOf: 50, Dialled: true, Address: "a2:2"}, false},
		"it has never had the vote":          {Hello{}, false},
		"it knows later members":             {Hello{VotesAsOf: 150}, false},
	} {
		r, cfg := runningRoster()
		r.SetCommittedConfigZxid(committedAt)
		h := test.hello
		h.Server, h.Incarnation, h.Cluster, h.At = 2, formerDirectory, cfg.Cluster, parsed("server.2=b2:1:2")
		_, err := r.CheckHello(&h)
		if _, is := errors.AsType[*ReplacedError](err); is != test.refused || !is && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReplacedMachineIsNamedWhileItRuns(t *testing.T) {
	r, cfg := runningRoster()
	r.SetCommittedConfigZxid(100)
	_, refusal := r.CheckHello(&Hello{Server: 2, Incarnation: formerDirectory, Cluster: cfg.Cluster, At: parsed("server.2=b2:1:2"), VotesAsOf: 50})
	r.ForgetDisconnected(noneConnected)
	if got, want := r.ReplacedMachines(), []string{"the former server 2 still runs at b2:2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.ForgetDisconnected(noneConnected)
	if got := r.ReplacedMachines(); got != nil {
		t.Errorf("it has stopped calling, but the roster reports %q", got)
	}

	former := New(Options{Self: 2})
	former.SetConfigurations(cfg, []*zab.Configuration{cfg}, noneConnected)
	if !former.RefusedAsReplaced(cfg.Cluster, refusal) || former.RefusedAsReplaced([16]byte{8}, refusal) {
		t.Errorf("the former server must believe its own cluster, and no other: %v", refusal)
	}
}

// A server with 0.0.0.0 in its own line takes its host from the others' node tables, which may still have the lost machine.
func TestReplacementLearnsWhereItWasReached(t *testing.T) {
	for address, want := range map[string]string{"a2:2": "a2", "b2:2": ""} {
		r, _ := runningRoster()
		if got := hostForServer2(t, r, address); got != want {
			t.Errorf("it has answered at %s: got the host %q, want %q", address, got, want)
		}
	}
}

// hostForServer2 returns what a roster tells a server that has answered at an address, and does not know its own host.
func hostForServer2(t *testing.T, r *Roster, address string) string {
	t.Helper()
	r.NoteDialAnswered(2, zab.Incarnation{9}, address)
	v, err := r.CheckHello(&Hello{Server: 2, Incarnation: zab.Incarnation{9}, Cluster: r.cluster, At: parsed("server.2=0.0.0.0:1:2")})
	require.NoError(t, err)
	return v.ReachedAt
}

// An edited row may be another name of the same machine. Its server must learn that name, or the members never follow the table.
func TestEditedRowIsNotOutdated(t *testing.T) {
	before, cfg := runningRoster()
	edited := before.opt
	edited.TableHash = 7
	r := New(edited)
	r.SetConfigurations(cfg, []*zab.Configuration{cfg}, noneConnected)
	if got := hostForServer2(t, r, "a2:2"); got != "" {
		t.Errorf("before the members have had the row: got the host %q, want that of the table", got)
	}

	for _, address := range []string{"b2:1:2", "c2:1:2"} {
		next := &zab.Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members)}
		next.Member(2).Address = address
		r.SetConfigurations(next, []*zab.Configuration{next}, noneConnected)
	}
	if got := hostForServer2(t, r, "c2:2"); got != "c2" {
		t.Errorf("after the member has left the row's address: got the host %q, want c2", got)
	}
}

// The configuration names the first data directory of observer 3 for ever.
func TestReplacedObserverGivesWay(t *testing.T) {
	former, successor := zab.Incarnation{3}, zab.Incarnation{33}
	r, cfg := runningRoster()
	r.NoteDialAnswered(3, successor, "a3:2")
	if _, err := r.CheckHello(&Hello{Server: 3, Incarnation: former, Cluster: cfg.Cluster, Present: successor}); err == nil {
		t.Error("the former observer displaces the one at the member's address")
	}
	if v, err := r.CheckHello(&Hello{Server: 3, Incarnation: successor, Cluster: cfg.Cluster, Present: former}); err != nil || !v.Replace {
		t.Errorf("the observer at the member's address does not displace the former one: %v", err)
	}
}

// Rule copies-do-not-vote: a voter must not be refused later for what another machine with its number has reported.
func TestHeartbeatsCountForTheDirectoryThatSendsThem(t *testing.T) {
	r, cfg := runningRoster()
	voter := Hello{Server: 2, Incarnation: zab.Incarnation{2}, Cluster: cfg.Cluster, Run: NewRunID(1, 0), Progress: 5, Follows: true}
	for _, h := range []Hello{{Server: 2, Incarnation: formerDirectory, Cluster: cfg.Cluster}, voter} {
		_, err := r.CheckHello(&h)
		require.NoError(t, err)
	}
	r.NoteDurableProgress(2, zab.Incarnation{}, 900)
	voter.Run = NewRunID(2, 0)
	if _, err := r.CheckHello(&voter); err != nil {
		t.Errorf("the voter is refused after a restart: %v", err)
	}
}

func TestVoterThatHasMissedAChangeIsNotReplaced(t *testing.T) {
	r, cfg := runningRoster()
	r.SetCommittedConfigZxid(100)
	h := Hello{Server: 2, Incarnation: zab.Incarnation{2}, Cluster: cfg.Cluster, At: parsed("server.2=a2:1:2"), VotesAsOf: 50}
	_, err := r.CheckHello(&h)
	assert.NoError(t, err)
}
