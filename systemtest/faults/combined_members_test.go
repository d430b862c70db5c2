//go:build linux

package faults

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// votersAre returns a condition: exactly these servers vote.
func (o *operator) votersAre(servers []*processes.Server) func() bool {
	var want []int
	for _, p := range servers {
		want = append(want, p.ID)
	}
	return func() bool {
		o.Helper()
		var members []wire.EnsembleServer
		o.retry("reading the members", func() error {
			text, _, err := o.session.Linearizable().Get(o.Context(), "/zookeeper/config")
			if err != nil {
				return err
			}
			members, err = wire.ParseEnsemble(string(text))
			return err
		})
		var got []int
		for _, m := range members {
			if !m.Observer {
				got = append(got, int(m.Number))
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	}
}

func (o *operator) growOrShrink() {
	if len(o.cluster.Planned) > 0 {
		o.grow()
	} else {
		o.shrink()
	}
}

// grow starts servers with tokens on the spare machines, and makes them voters in one step.
func (o *operator) grow() {
	args := []string{"node", "add", "--timeout", "20s"}
	for len(o.cluster.Planned) > 0 {
		o.cluster.Planned[0].Env = []string{o.invite()}
		p := o.cluster.Join()
		o.cluster.AwaitServing(p)
		args = append(args, p.Client)
	}
	o.runUntilAchieved(o.votersAre(o.cluster.Servers), args...)
}

// invite returns the variable that holds a new token.
func (o *operator) invite() string {
	o.Helper()
	var out string
	o.retry("node invite", func() (err error) {
		out, err = processes.Run(o.command("node", "invite")...)
		return err
	})
	for word := range strings.FieldsSeq(out) {
		if strings.HasPrefix(word, "ZABKEEPER_TOKEN=") {
			return word
		}
	}
	o.Fatalf("node invite printed no token: %s", out)
	return ""
}

// shrink removes the servers on the spare machines, and prepares those for new servers.
func (o *operator) shrink() {
	leaving := slices.Clone(o.cluster.Servers[o.scenario.voters:])
	args := []string{"node", "remove", "--timeout", "20s"}
	for _, p := range leaving {
		args = append(args, strconv.Itoa(p.ID))
	}
	o.runUntilAchieved(o.votersAre(o.cluster.Servers[:o.scenario.voters]), args...)
	for _, p := range leaving {
		o.cluster.Drop(p)
		require.NoError(o, os.RemoveAll(p.Data))
	}
	for _, spec := range o.spares {
		spec.Data = filepath.Join(o.TempDir(), "data") // a joined server also keeps files next to its directory
		o.cluster.PlanAt(spec)
	}
}

// demoteAndPromote makes the leader an observer, and then a voter again.
func (o *operator) demoteAndPromote() {
	leader := o.cluster.AwaitLeader()
	others := slices.DeleteFunc(slices.Clone(o.cluster.Servers), func(p *processes.Server) bool { return p == leader })
	o.runUntilAchieved(o.votersAre(others), "node", "add", "--timeout", "20s", "--observer", leader.Client)
	o.cluster.AwaitServing(o.cluster.Servers...)
	o.runUntilAchieved(o.votersAre(o.cluster.Servers), "node", "add", "--timeout", "20s", leader.Client)
}
