package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/names"
	"github.com/zabkeeper/zabkeeper/wire"
)

func newStatusCommand(env *cluster.Environment) *cobra.Command {
	var nodes string
	var output console.Format
	var timeout, interval time.Duration
	var watch, local bool
	var mayStop []string
	cmd := &cobra.Command{
		Use:   "status [HOST:PORT[,HOST:PORT...]]...",
		Short: "Show each server's role, epoch and last transaction, and who leads",
		Long: `Ask every server for its state, with the four-letter word srvr. If you name some
servers of a cluster, the command finds the others. With --nodes it asks those of the
node table.

ROUND TRIP is the distance to the leader. LAG is how long a follower takes to get a write on
its disk.

--watch keeps running. On a terminal it shows a table that stays up to date until you
press q; elsewhere it prints a line for every change: which server looks for a leader,
follows or leads, in which epoch, and why; which one lags or has a stuck disk.

--local asks only one server whether it serves clients. That is a health check for
containers, which needs no shell. It warns of lag and of a stuck disk.

--may-stop asks the leader whether writes would go on without one server. The leader
writes a test record, and counts the voters that store it, with their weights and groups.

Exit status: 0 if a server leads, 1 if none does or it cannot commit, 3 if no server
answers. With --local: 0 if the server serves clients, 1 if it does not, cannot commit,
or its disk is stuck. With --may-stop: 0 for yes, 1 for no or if no leader can tell.`,
		Example: `  zabkeeper status 10.0.0.1:2181
  zabkeeper status --nodes nodes.txt
  zabkeeper status --nodes nodes.txt --watch
  until zabkeeper status --may-stop 2; do sleep 1; done`,
		RunE: func(cmd *cobra.Command, args []string) error {
			servers, err := statusServers(env, args, nodes)
			if err = cmp.Or(checkStopFlag(mayStop), err); err != nil {
				return err
			}
			if local {
				return checkLocal(cmd.Context(), env, servers[0].Address, timeout)
			}
			if nodes == "" {
				servers = append(servers, otherMembers(cmd.Context(), servers, timeout)...)
			}
			if watch {
				w := &statusWatch{env: env, servers: servers, timeout: timeout, interval: interval}
				return w.run(cmd.Context())
			}
			cluster.AskServers(cmd.Context(), servers, timeout)
			if len(mayStop) > 0 {
				return (&stopQuestion{env, mayStop[0], servers, timeout}).answer(cmd.Context(), output)
			}
			return showStatus(cmd.Context(), env, servers, output)
		},
	}
	cmd.Flags().StringVar(&nodes, "nodes", "", "node table with the servers to ask")
	output.AddTo(cmd)
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep running, and show changes")
	cmd.Flags().BoolVar(&local, "local", false, "ask only one server whether it serves clients")
	cmd.Flags().DurationVar(&interval, "interval", 300*time.Millisecond, "with --watch: how often to ask the servers")
	cmd.Flags().DurationVar(&timeout, "timeout", 3*time.Second, "how long to wait for answers")
	cmd.Flags().StringArrayVar(&mayStop, "may-stop", nil, "ask the leader whether this `server` may stop: its number or HOST:PORT")
	console.RefuseNegative(cmd.Flag("timeout"))
	cmd.MarkFlagsMutuallyExclusive("local", "nodes")
	cmd.MarkFlagsMutuallyExclusive("local", "may-stop")
	cmd.MarkFlagsMutuallyExclusive("watch", "may-stop")
	return cmd
}

func showStatus(ctx context.Context, env *cluster.Environment, servers []cluster.ServerStatus, output console.Format) (err error) {
	leader := leaderOf(servers)
	self := askLeader(ctx, servers, leader)
	if output != console.Text {
		err = output.Write(env.Stdout, map[string]any{"servers": servers, "leader": leader, "margin": self.Margin})
	} else {
		err = printStatus(env, servers, leader, self.Margin)
	}
	if leader == nil && err == nil {
		if number := leaderOutOfReach(ctx, servers); number != 0 {
			_, err = fmt.Fprintf(env.Stderr, "server %d leads, but its address for clients is only valid on its own machine; "+
				"to see all servers, name other addresses of theirs\n", number)
			return err
		}
	}
	return cmp.Or(err, statusVerdict(servers, leader, self.WritesWait))
}

// leaderOutOfReach returns the leader that one of the servers follows, if the members' addresses do not lead to it; otherwise 0.
func leaderOutOfReach(ctx context.Context, servers []cluster.ServerStatus) uint32 {
	i := slices.IndexFunc(servers, func(s cluster.ServerStatus) bool { return s.Role == "follower" || s.Role == "observer" })
	if i < 0 {
		return 0
	}
	self, err := cluster.AskSelf(ctx, servers[i].Address)
	if err != nil {
		return 0
	}
	members := self.Ensemble()
	if !slices.ContainsFunc(members, func(m wire.EnsembleServer) bool { return m.Number == self.Leader && m.OnlyLocal(members) }) {
		return 0
	}
	return self.Leader
}

const (
	notInSync = "not in sync with the leader"
	// lagNoticed is the lag, in milliseconds, from which --local and --watch warn.
	lagNoticed = 1000
)

// checkLocal returns an error unless one server is ready, in the sense of /readyz.
func checkLocal(ctx context.Context, env *cluster.Environment, address string, timeout time.Duration) error {
	if err := cluster.Probe(ctx, address, env); err != nil {
		return err
	}
	self, err := cluster.AskSelfWithin(ctx, address, timeout)
	if err != nil {
		return nil //nolint:nilerr // ZooKeeper does not know this word
	}
	var warnings strings.Builder
	if self.LagMs >= lagNoticed {
		fmt.Fprintf(&warnings, "Warning: this server is %dms behind its leader\n", self.LagMs)
	}
	for _, f := range self.Followers {
		if f.LagMs >= lagNoticed {
			fmt.Fprintf(&warnings, "Warning: server %d lags by %dms\n", f.Number, f.LagMs)
		}
	}
	if _, err = io.WriteString(env.Stdout, warnings.String()); err == nil && self.Trouble != "" {
		err = console.Exit(console.StatusFailed, errors.New(self.Trouble))
	}
	return err
}

// statusVerdict returns why the cluster does not work, or nil.
func statusVerdict(servers []cluster.ServerStatus, leader *cluster.ServerStatus, writesWait bool) error {
	switch {
	case !slices.ContainsFunc(servers, func(s cluster.ServerStatus) bool { return s.Role != cluster.RoleDown }):
		return console.Exit(console.StatusNoServers, errors.New("no server answers"))
	case writesWait:
		return console.Exit(console.StatusFailed, errors.New("the leader cannot commit; check the disks and networks of the servers that lag"))
	case leader != nil:
		return nil
	case !slices.ContainsFunc(servers, func(s cluster.ServerStatus) bool { return !hasLeader(s) }):
		return console.Exit(console.StatusFailed, errors.New("a ZooKeeper here follows a server that is not in this list; name all servers of its ensemble"))
	}
	return console.Exit(console.StatusFailed, errors.New("no server leads; more than half of the voters must be up and reach each other"))
}

func statusServers(env *cluster.Environment, args []string, nodes string) ([]cluster.ServerStatus, error) {
	var servers []cluster.ServerStatus
	if nodes != "" {
		if len(args) > 0 {
			return nil, errors.New("give either addresses or --nodes, not both")
		}
		table, err := config.LoadTable(nodes)
		if err != nil {
			return nil, err
		}
		for i := range table.Rows {
			servers = append(servers, cluster.ServerStatus{Number: table.Rows[i].ID, Address: table.Rows[i].ClientAddress()})
		}
		return servers, nil
	}
	if len(args) == 0 {
		args = []string{""}
	}
	for _, arg := range args {
		c, err := env.Cluster.Find(arg)
		if err != nil {
			return nil, err
		}
		for _, a := range c.Servers {
			servers = append(servers, cluster.ServerStatus{Address: a})
		}
	}
	return servers, nil
}

// otherMembers asks servers for the members of their cluster, and returns those that are not among
// them. It also fills in the numbers of servers.
func otherMembers(ctx context.Context, servers []cluster.ServerStatus, timeout time.Duration) (others []cluster.ServerStatus) {
	selves := make([]*cluster.ServerSelf, len(servers))
	var all sync.WaitGroup
	for i := range servers {
		all.Go(func() { selves[i], _ = cluster.AskSelfWithin(ctx, servers[i].Address, timeout) }) // ZooKeeper does not know this word
	}
	all.Wait()
	var members []wire.EnsembleServer
	named := map[uint32]bool{}
	for i, self := range selves {
		if self == nil {
			continue
		}
		servers[i].Number = self.Number
		named[self.Number] = true
		if members == nil {
			members = self.Ensemble()
		}
	}
	for _, m := range members {
		if m.ClientPort == 0 || named[m.Number] || m.OnlyLocal(members) {
			continue
		}
		i := slices.IndexFunc(servers, func(s cluster.ServerStatus) bool { return sameAddress(ctx, s.Address, m.ClientAddress()) })
		switch {
		case i < 0:
			others = append(others, cluster.ServerStatus{Number: m.Number, Address: m.ClientAddress()})
		case servers[i].Number == 0: // it is down, so only its cluster knows its number
			servers[i].Number = m.Number
		}
	}
	return others
}

// sameAddress reports whether two addresses, which may have names, have a port in common.
func sameAddress(ctx context.Context, a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB || hostA == hostB {
		return a == b
	}
	atA, _ := names.Lookup(ctx, hostA) // a name that is unknown here is another server's
	atB, _ := names.Lookup(ctx, hostB)
	return slices.ContainsFunc(atA, func(ip netip.Addr) bool { return slices.Contains(atB, ip) })
}

// leaderOf returns the server that leads. For a moment two may claim to; then the
// one with the newer epoch is right.
func leaderOf(servers []cluster.ServerStatus) *cluster.ServerStatus {
	var leader *cluster.ServerStatus
	for i := range servers {
		s := &servers[i]
		if (s.Role == "leader" || s.Role == "standalone") && (leader == nil || s.Epoch > leader.Epoch) {
			leader = s
		}
	}
	return leader
}

// askLeader adds what the leader knows about its followers, and returns its answer, which is empty if there is none.
func askLeader(ctx context.Context, servers []cluster.ServerStatus, leader *cluster.ServerStatus) wire.ServerStatus {
	if leader == nil || isZooKeeper(leader) {
		return wire.ServerStatus{}
	}
	self, err := cluster.AskSelf(ctx, leader.Address)
	if err != nil {
		return wire.ServerStatus{} // the table says what srvr has answered
	}
	for _, f := range self.Followers {
		i := slices.IndexFunc(servers, func(s cluster.ServerStatus) bool { return s.Number == f.Number })
		if i < 0 {
			continue
		}
		s := &servers[i]
		if f.RoundTripMs > 0 { // earlier releases measure nothing
			s.RoundTripMs, s.LagMs = &f.RoundTripMs, &f.LagMs
		}
		if !f.UpToDate {
			s.Problem = cmp.Or(s.Problem, notInSync)
		}
	}
	for i := range servers {
		if v := self.Margin.Of(servers[i].Number); v != nil {
			servers[i].Problem = cmp.Or(servers[i].Problem, v.Doubt)
		}
	}
	return self.ServerStatus
}

func isZooKeeper(s *cluster.ServerStatus) bool { return strings.HasPrefix(s.Release(), "ZooKeeper ") }

// hasLeader reports whether a server is a ZooKeeper that follows another one. It does not say which.
func hasLeader(s cluster.ServerStatus) bool {
	return s.Role == "follower" && isZooKeeper(&s)
}

func printStatus(env *cluster.Environment, servers []cluster.ServerStatus, leader *cluster.ServerStatus, margin *wire.Margin) error {
	rows := []string{"SERVER\tROLE\tEPOCH\tLAST ZXID\tCONNECTIONS\tVERSION\t"}
	measured := slices.ContainsFunc(servers, func(s cluster.ServerStatus) bool { return s.LagMs != nil })
	if measured {
		rows[0] += "ROUND TRIP\tLAG\t"
	}
	for _, s := range servers {
		name := s.Address
		if s.Number != 0 {
			name = fmt.Sprintf("%d %s", s.Number, s.Address)
		}
		row := fmt.Sprintf("%s\t%s\t%d\t%s\t%d", name, s.Role, s.Epoch, s.Zxid, s.Connections)
		if s.Zxid == "" {
			row = fmt.Sprintf("%s\t%s\t-\t-\t-", name, s.Role)
		}
		row += "\t" + cmp.Or(s.Release(), "-")
		if s.LagMs != nil {
			row += fmt.Sprintf("\t%.1fms\t%dms", *s.RoundTripMs, *s.LagMs)
		} else if measured {
			row += "\t-\t-"
		}
		rows = append(rows, row+"\t"+s.Problem)
	}
	lines, colours := console.Table(rows), console.ColoursFor(env.Stdout)
	for i := range servers {
		if servers[i].Problem != "" {
			lines[i+1] = colours.Red(lines[i+1])
		} else if leader == &servers[i] {
			lines[i+1] = colours.Green(lines[i+1])
		}
	}
	if margin != nil && len(margin.Servers) > 1 {
		lines = append(lines, margin.Summary)
	}
	if leader != nil {
		lines = append(lines, fmt.Sprintf("%s leads epoch %d", leader.Address, leader.Epoch))
	}
	_, err := fmt.Fprintln(env.Stdout, strings.Join(lines, "\n"))
	return err
}
