package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

func newStatusCommand(env *cluster.Environment) *cobra.Command {
	var nodes string
	var output console.Format
	var timeout, interval time.Duration
	var watch, local, forGood bool
	var mayStop []string
	cmd := &cobra.Command{
		Use:         "status [HOST:PORT[,HOST:PORT...]]...",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Show each server's role, epoch and last transaction, and who leads",
		Long: `Ask every server for its state. If you name some servers of a cluster, the
command finds the others. If you name none, it begins with the server on this
machine. With --nodes it asks those of the node table. Through a forwarded port, the
others may have the role unknown; a follower's word that one of them leads then counts.

RTT is the round trip to the leader. LAG is how long a follower takes to get a
write on its disk. Below the table comes what is wrong: a code, the evidence,
and the next step. With -o json or yaml, that is in "verdict". Then come the
recent times of a write and of a disk's sync, and the tree's size beside its limit.
If you have admin rights, the servers also compare their users and passwords.

--watch keeps running, and follows changes of the members. On a terminal it shows
each server's leader, and why, until you press q. Elsewhere it prints a line for
every change: which server looks for a leader, follows or leads, in which epoch,
and why; and which one has a problem. With -o json or yaml, it prints the whole
state after every change.

--local asks only one server whether it serves clients: the one address that you give,
also in $ZABKEEPER_SERVERS. Of several, or of those that lock, elect or watch has passed
on, it asks the one on this machine. If none or several are, it refuses.
This health check needs no shell. It warns of lag and of a stuck disk.

--may-stop asks the leader whether writes would go on without one server. The leader
writes a test record, and counts the voters that store it, with their weights and groups.
It refuses the last server that serves clients. It also refuses one that may not start
again, because of a mistake in its files, unless you add --for-good.
With -o json or yaml, the reason is in "warnings".

Exit status: 0 if a server leads, 1 if none does or it cannot commit, 3 if no server
answers. With --local: 0 if the server serves clients, 1 if it does not, cannot commit,
or its disk is stuck. With --may-stop: 0 for yes, 1 for no or if no leader can tell,
2 if the cluster has no such server, 3 if no server answers, 4 if it may not start again.`,
		Example: `  zabkeeper status 10.0.0.1:2181
  zabkeeper status --nodes nodes.txt
  zabkeeper status --nodes nodes.txt --watch
  (until zabkeeper status --may-stop 2; do [ $? != 4 ] || exit 4; sleep 1; done)`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkStopFlag(mayStop); err != nil {
				return err
			}
			ctx := cmd.Context()
			if local {
				return showLocal(ctx, env, args, timeout)
			}
			named, target, err := statusServers(env, args, nodes)
			if err != nil {
				return err
			}
			source := newStatusSource(env, target, nodes, timeout)
			ask := source.servers
			table := target.Table()
			servers := source.find(ctx, named, table, nodes != "")
			// A table without --nodes comes from the settings of the installed service, so the advice can refer to
			// systemd.
			if isInstalled := nodes == "" && table != nil; isInstalled {
				servers = adviseForService(servers)
				ask = func(ctx context.Context, known []diagnosis.Server) []diagnosis.Server {
					return adviseForService(source.servers(ctx, known))
				}
			}
			switch {
			case watch:
				askAll := func(ctx context.Context, known []diagnosis.Server) []diagnosis.Server {
					return source.withOperatorsFacts(ctx, ask(ctx, known))
				}
				servers = source.withOperatorsFacts(ctx, servers)
				return (&statusWatch{env: env, ask: askAll, asker: source.asker, interval: interval, output: output, servers: servers}).run(ctx)
			case len(mayStop) > 0:
				check := newStopCheck(env, source.cluster, timeout)
				check.Servers, check.ForGood = servers, forGood
				return printStopVerdict(ctx, env, check, mayStop[0], output)
			}
			return showStatus(env, source.withOperatorsFacts(ctx, servers), output)
		},
	}
	cmd.Flags().StringVar(&nodes, "nodes", "", "node table with the servers to ask")
	output.AddTo(cmd)
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep running, and show changes")
	cmd.Flags().BoolVar(&local, "local", false, "ask only one server whether it serves clients")
	cmd.Flags().DurationVar(&interval, "interval", 300*time.Millisecond, "with --watch: how often to ask the servers")
	cmd.Flags().DurationVar(&timeout, "timeout", 3*time.Second, "how long to wait for answers")
	cmd.Flags().StringArrayVar(&mayStop, "may-stop", nil, "ask the leader whether this `server` may stop: its number or HOST:PORT")
	cmd.Flags().BoolVar(&forGood, "for-good", false, "with --may-stop: the server need not start again, as before its removal")
	console.RefuseNegative(cmd.Flag("timeout"))
	cmd.MarkFlagsMutuallyExclusive("local", "nodes")
	cmd.MarkFlagsMutuallyExclusive("local", "may-stop")
	cmd.MarkFlagsMutuallyExclusive("watch", "may-stop")
	flagcheck.Declare(cmd,
		flagcheck.AddressAt(0),
		flagcheck.With("nodes").Ignores("server"),
		flagcheck.With("local").Reads("local timeout output "+flagcheck.ConnectionFlags),
		flagcheck.When("with --local", func(l *flagcheck.Line) bool { return l.Has("local") && l.IsStructured() }).Ignores("output"),
		flagcheck.Without("watch").Ignores("interval"),
		flagcheck.Without("may-stop").Ignores("for-good"),
	)
	return cmd
}

// adviseForService adds advice for each server that is down: how to read its log, and how to start it with systemd. The
// general advice of package diagnosis cannot say that, because it does not know how the servers were started.
func adviseForService(servers []diagnosis.Server) []diagnosis.Server {
	for _, s := range servers {
		if s.Failure != nil && s.Failure.Code == diagnosis.ServerDown {
			s.Failure.Next = "On its machine, read the end of 'journalctl -u zabkeeper', and run 'systemctl start zabkeeper'. " +
				"If it runs, check its address."
		}
	}
	return servers
}

// statusSource asks the servers of a cluster.
type statusSource struct {
	cluster *cluster.Cluster
	timeout time.Duration
	// mayBePlain is set if the servers come from a node table, and the TLS settings only from the environment. Those
	// settings may be meant for another cluster, so plaintext is tried too.
	mayBePlain bool
	compared   comparison
}

func (s *statusSource) asker() remote.Asker {
	return remote.Asker{Dial: s.cluster.Dialer, TLS: s.cluster.Dialer != nil, Timeout: s.timeout}
}

// servers queries the named servers. If mayBePlain is set and they answer only without TLS, it drops the certificates
// and the login for all later calls. As long as no server answers at all, each call tries both ways.
func (s *statusSource) servers(ctx context.Context, named []diagnosis.Server) []diagnosis.Server {
	asked := s.asker().Servers(ctx, named)
	if !diagnosis.AnyAnswered(asked) {
		asked = s.orNewTargets(ctx, asked)
	}
	if diagnosis.AnyAnswered(asked) || !s.mayBePlain {
		return asked
	}
	plain := remote.Asker{Dial: resolver.Dial, Timeout: s.timeout}.Servers(ctx, named)
	if !diagnosis.AnyAnswered(plain) {
		return asked
	}
	s.cluster = &cluster.Cluster{Servers: s.cluster.Servers, Dialer: resolver.Dial}
	s.mayBePlain = false
	return plain
}

func showStatus(env *cluster.Environment, servers []diagnosis.Server, output console.Format) (err error) {
	verdict := diagnosis.Diagnose(servers)
	if output != console.Text {
		err = output.Write(env.Stdout, statusDocument(servers, verdict))
	} else {
		_, err = fmt.Fprintln(env.Stdout, strings.Join(statusScreenOf(env.Stdout).lines(servers, verdict), "\n"))
	}
	if err != nil {
		return err
	}
	if number := remote.LeaderOutOfReach(servers); number != 0 {
		_, err = fmt.Fprintf(env.Stderr, "server %d leads, but its address for clients is only valid on its own machine; "+
			"to see all servers, name other addresses of theirs\n", number)
		return err
	}
	if note, hasLeader := describeUnreached(servers); note != "" {
		if _, err = fmt.Fprintln(env.Stderr, note); err != nil || hasLeader {
			return err
		}
	}
	return cluster.Failed(remote.Outage(servers))
}

// describeUnreached returns a note about members whose addresses cannot be reached from this machine, or "" if there
// are none. hasLeader is true if one of them is the leader.
func describeUnreached(servers []diagnosis.Server) (note string, hasLeader bool) {
	const advice = "cannot be reached from here; to see all servers, name an address of each"
	for _, s := range servers {
		if s.Unreached == "" {
			continue
		}
		if diagnosis.Leader(servers) == nil && s.ID == diagnosis.Followed(servers) {
			return fmt.Sprintf("server %d leads, but %s", s.ID, advice), true
		}
		note = "a server whose role is unknown " + advice
	}
	return note, false
}

// statusRow is a server in the JSON output of 'zabkeeper status'. Its own fields are omitted if the server has not
// reported them.
type statusRow struct {
	cluster.ServerStatus
	ReloadFailed   *bool    `json:"reload_failed,omitempty"`
	RestartPending []string `json:"restart_pending,omitzero"`
	WriteMs        float64  `json:"write_ms,omitempty"`
	SyncMs         float64  `json:"sync_ms,omitempty"`
	TreeBytes      int64    `json:"tree_bytes,omitempty"`
	TreeBytesMax   int64    `json:"tree_bytes_max,omitempty"`
}

func newStatusRow(s, leader *diagnosis.Server) statusRow {
	row := statusRow{ServerStatus: cluster.StatusOf(s, leader)}
	row.WriteMs, row.SyncMs = s.Figures().RecentWriteMs, s.Figures().RecentSyncMs
	row.TreeBytes, row.TreeBytesMax = s.Tree().Bytes, s.Tree().Max
	if reload := s.Reload(); reload != nil {
		row.ReloadFailed = new(reload.Failed())
		row.RestartPending = append([]string{}, reload.RestartPending...)
	}
	return row
}

// statusDocument returns what 'zabkeeper status' prints as JSON or YAML.
func statusDocument(servers []diagnosis.Server, verdict diagnosis.Verdict) map[string]any {
	leader := diagnosis.Leader(servers)
	rows := make([]statusRow, len(servers))
	var leaderRow *statusRow
	for i := range servers {
		rows[i] = newStatusRow(&servers[i], leader)
		if leader == &servers[i] {
			leaderRow = &rows[i]
		}
	}
	document := map[string]any{"servers": rows, "leader": leaderRow, "margin": leader.Margin(), "verdict": verdict}
	if format := diagnosis.FormatTurnedOn(servers); format != 0 {
		document["format"] = format
	}
	return document
}

// lagWarningMs is the smallest lag, in milliseconds, that --local warns about.
const lagWarningMs = 1000

// showLocal checks one server, and names it if it was chosen from a list.
func showLocal(ctx context.Context, env *cluster.Environment, args []string, timeout time.Duration) error {
	c, chosen, warning, err := env.Cluster.FindForHealthCheck(ctx, args)
	if err != nil {
		return err
	}
	if warning != "" {
		_, _ = fmt.Fprintln(env.Stdout, "Warning:", warning) // package cli reports a failed write
	}
	if c == nil {
		_, err = fmt.Fprintln(env.Stdout, "The server runs, but cannot be asked whether it serves clients.")
		return err
	}
	err = checkLocal(ctx, env, c, timeout)
	switch {
	case !chosen:
		return err
	case err != nil:
		return console.Exit(console.StatusFailed, fmt.Errorf("this machine's server at %s: %w", c, err))
	}
	_, err = fmt.Fprintf(env.Stdout, "Server: %s\n", c)
	return err
}

// checkLocal returns an error unless the single server in c is ready, in the sense of /readyz.
func checkLocal(ctx context.Context, env *cluster.Environment, c *cluster.Cluster, timeout time.Duration) error {
	if err := c.Probe(ctx, env.Stdout); err != nil {
		return err
	}
	self, err := remote.Asker{Dial: c.Dialer, Timeout: timeout}.Self(ctx, c.Servers[0])
	// Probe has sent the four-letter word 'srvr', which a server answers even if its event loop is stuck. The word
	// 'self' needs that loop, so silence means that the loop does not run.
	if remote.Mute(err) {
		return console.Exit(console.StatusFailed, fmt.Errorf("the server has not handled a request within %v", timeout))
	}
	if err != nil {
		return nil //nolint:nilerr // ZooKeeper does not know the word 'self'
	}
	var warnings strings.Builder
	if self.LagMs >= lagWarningMs {
		fmt.Fprintf(&warnings, "Warning: this server is %dms behind its leader\n", self.LagMs)
	}
	for _, f := range self.Followers {
		if f.LagMs >= lagWarningMs {
			fmt.Fprintf(&warnings, "Warning: server %d lags by %dms\n", f.Number, f.LagMs)
		}
	}
	if _, err = io.WriteString(env.Stdout, warnings.String()); err == nil && self.Trouble != "" {
		err = console.Exit(console.StatusFailed, errors.New(wording.PrintableLine(self.Trouble)))
	}
	return err
}

// statusServers returns the servers that the command asks first. It also returns a Cluster, which holds the TLS
// settings, the login and the node table for those servers.
func statusServers(env *cluster.Environment, args []string, nodes string) (servers []diagnosis.Server, c *cluster.Cluster, err error) {
	if nodes != "" {
		if len(args) > 0 {
			return nil, nil, errors.New("give either addresses or --nodes, not both")
		}
		c, err = env.Cluster.FindTable(nodes, env.Stderr)
		if err != nil {
			return nil, nil, err
		}
		return serversOf(c.Table()), c, nil
	}
	if len(args) == 0 {
		args = []string{""}
	}
	for _, arg := range args {
		c, err = env.Cluster.FindToOperate(arg)
		if err != nil {
			return nil, nil, err
		}
		for _, a := range c.Addresses() {
			servers = append(servers, diagnosis.Server{Address: a})
		}
	}
	return servers, c, nil
}
