package node

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestRollCallFindsAnIdleDiskThatHangs: no client writes, so only the leader's own record shows who still stores records.
func TestRollCallFindsAnIdleDiskThatHangs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, func(o *Options) { o.Faults, o.Members[3].Voter = &faults.Faults{}, false })
	c.awaitServing()
	var margin *wire.Margin
	leader := 0
	call := func() bool {
		if leader = slices.IndexFunc(c.nodes, func(n *Node) bool { return n.engine.Role().Mode == "leader" }); leader < 0 {
			return false
		}
		var s wire.ServerStatus
		require.NoError(t, json.Unmarshal([]byte(c.nodes[leader].word("roll")), &s))
		margin = s.Margin
		return margin != nil
	}
	processes.Eventually(t, "any one server may stop", func() bool {
		return call() && margin.Spare == 1 && !slices.ContainsFunc(margin.Servers, func(s wire.StopVerdict) bool { return !s.MayStop })
	})

	stuck := (leader + 1) % 3
	c.nodes[stuck].injector.Set(faults.Faults{Acknowledge: time.Hour})
	processes.Eventually(t, "the other voters must keep running, but not the observer", func() bool {
		if !call() || leader == stuck {
			return false
		}
		for i, s := range margin.Servers {
			if i != stuck && i != 3 && (s.MayStop || !strings.HasPrefix(s.Why, "no quorum would remain")) {
				t.Fatalf("the disk of server %d hangs, but: %+v", stuck+1, margin)
			}
		}
		return margin.Spare == 0 && margin.Servers[stuck].MayStop && margin.Servers[3].MayStop
	})
}

// TestRollWritesOnlyForClientsThatMayWrite: other clients still get an answer, because the commands of earlier releases send
// the four-letter word "roll" without their login.
func TestRollWritesOnlyForClientsThatMayWrite(t *testing.T) {
	t.Parallel()
	for _, enforce := range [][]string{nil, {"digest"}} {
		c := newCluster(t, 1, func(o *Options) {
			o.Auth.Enforce = enforce
			o.Operators = nil
		})
		c.awaitServing()
		n := c.nodes[0]
		before := n.state.Applied()
		var s diagnosis.Self
		answer, err := client.FourLetterWord(t.Context(), c.addresses()[0], "roll")
		if err != nil || json.Unmarshal([]byte(answer), &s) != nil {
			t.Fatalf("got %q, %v", answer, err)
		}
		open := enforce == nil
		if s.Margin == nil || s.Margin.Servers[0].Doubt != "" || s.Untested == open {
			t.Errorf("enforce_auth = %q: got %+v", enforce, s)
		}
		if open {
			processes.Eventually(t, "the test write is applied", func() bool { return n.state.Applied() > before })
		} else if after := n.state.Applied(); after != before {
			t.Errorf("a client without a login has moved the zxid from %s to %s", before, after)
		}
	}
}
