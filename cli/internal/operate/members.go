package operate

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/wire"
)

type memberFlags struct {
	output   console.Format
	observer bool
	timeout  time.Duration
	members  *remote.Membership
}

func newNodeCommand(env *cluster.Environment) *cobra.Command {
	var f memberFlags
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Invite, add, replace, remove and list a cluster's servers",
		Long: `Change the members of a cluster while clients write.

  on a server's machine  zabkeeper node invite
  on the new machine     zabkeeper serve --join 10.0.0.1:2181 --token TOKEN
  anywhere               zabkeeper node add 10.0.0.4:2181

A new server copies all data before it gets a vote. A removed server loses its vote,
and its clients move to other servers. A removed leader hands over its leadership.

On a server's machine, root and the server's user may do this, and the super user from
anywhere. Others need WRITE permission on /zookeeper/config, or an address in the
setting operators.`,
		Example: "  zabkeeper node list",
	}
	addTimeoutFlag := func(c *cobra.Command) {
		c.Flags().DurationVar(&f.timeout, "timeout", 5*time.Minute, "how long to wait")
		console.RefuseNegative(c.Flag("timeout"))
	}
	add := &cobra.Command{
		Use:         "add [flags] (HOST:PORT | NUMBER)...",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Turn joined servers into members",
		Long: `Wait until the servers have caught up, and make all of them members in one step. Name
each server by its client address, or by the number that 'zabkeeper node list' shows.`,
		Example: "  zabkeeper node add 10.0.0.4:2181\n  zabkeeper node add 10.0.0.4:2181 10.0.0.5:2181\n  zabkeeper node add --observer 10.0.0.6:2181",
		Args:    cobra.MinimumNArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return f.add(cmd.Context(), env, args) },
	}
	add.Flags().BoolVar(&f.observer, "observer", false, "add them as observers, which have no vote")
	addTimeoutFlag(add)
	remove := &cobra.Command{
		Use:         "remove [flags] (NUMBER | HOST:PORT)...",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Remove servers from the cluster",
		Example:     "  zabkeeper node remove --server 10.0.0.1:2181 4\n  zabkeeper node remove 4 5",
		Args:        cobra.MinimumNArgs(1),
		RunE:        func(cmd *cobra.Command, args []string) error { return f.remove(cmd.Context(), env, args) },
	}
	addTimeoutFlag(remove)
	replace := f.newReplaceCommand(env)
	addTimeoutFlag(replace)
	list := &cobra.Command{
		Use:         "list [flags]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "List the members, and joined servers that are not members yet",
		Example:     "  zabkeeper node list --server 10.0.0.1:2181",
		Args:        cobra.NoArgs,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.list(cmd.Context(), env) },
	}
	format := f.newFormatCommand(env)
	addTimeoutFlag(format)
	for _, c := range []*cobra.Command{add, replace, remove, list, format} {
		f.output.AddTo(c)
		c.PreRunE = func(*cobra.Command, []string) error { return f.findCluster(env) }
	}
	cmd.AddCommand(newInviteCommand(env), add, replace, remove, list, format)
	return cmd
}

func (f *memberFlags) newReplaceCommand(env *cluster.Environment) *cobra.Command {
	return &cobra.Command{
		Use:         "replace [flags] HOST:PORT|NUMBER",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Give the place of a lost member to a new server",
		Long: `Start the new server with the number of the lost one and an empty data directory. Then
name its client address here, and a running server with --server. The command gives the
member its new address, and waits until the new server has all data and votes. No other
server restarts, and the member keeps its role, weight and group.

If the new server has the address of the lost one, you can name it by its number.`,
		Example: "  zabkeeper node replace --server 10.0.0.1:2181 10.0.0.4:2181",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
			defer cancel()
			number, address, err := f.members.Replace(ctx, args[0])
			if err != nil {
				return cluster.Failed(err)
			}
			done := fmt.Sprintf("server %d at %s has all data, and has taken its place in the cluster", f.shown(number), address)
			return console.PrintResult(env.Stdout, f.output, done, map[string]any{"number": number, "clients": address})
		},
	}
}

func (f *memberFlags) findCluster(env *cluster.Environment) error {
	target, err := env.Cluster.FindToOperate("")
	if err != nil {
		return err
	}
	f.members = &remote.Membership{
		Servers: target.Addresses(),
		Named:   target.NamedByUser(),
		Asker:   target.Asker(),
		Dial: func(ctx context.Context, servers []string) (*client.Client, error) {
			return cluster.AsOperator(ctx, target, servers).Dial(ctx, client.Options{Operator: true})
		},
		Timeout:  f.timeout,
		Progress: env.Stderr,
	}
	return nil
}

func (f *memberFlags) add(ctx context.Context, env *cluster.Environment, names []string) error {
	for _, name := range names {
		if !isServerName(name) {
			return fmt.Errorf("%q is neither HOST:PORT nor the number of a server", name)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	text, err := f.members.Add(ctx, names, f.observer)
	if err != nil {
		return cluster.Failed(err)
	}
	return f.printMembers(env, text)
}

func (f *memberFlags) remove(ctx context.Context, env *cluster.Environment, names []string) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	text, err := f.members.Remove(ctx, names)
	if err != nil {
		return cluster.Failed(err)
	}
	return f.printMembers(env, text)
}

// shown returns a server's number as its node table has it.
func (f *memberFlags) shown(number uint32) uint32 { return serverzero.Shown(number, f.members.HasZero) }

func (f *memberFlags) printMembers(env *cluster.Environment, text string) error {
	servers, err := wire.ParseEnsemble(text)
	if err != nil {
		return err
	}
	voters := 0
	var lines []string
	var members []remote.MemberRow
	for _, s := range servers {
		lines = append(lines, serverzero.Reword(s.Line(), f.members.HasZero))
		member := remote.MemberRow{ID: s.Number, Clients: memberlist.Address(&s, false), Member: "observer"}
		if !s.Observer {
			voters++
			member.Member = "voter"
		}
		members = append(members, member)
	}
	_, version, _ := strings.Cut(text, "version=")
	summary := fmt.Sprintf("configuration 0x%s: %s, %s\n  %s", version, wording.Plural(voters, "voter"),
		wording.Plural(len(servers)-voters, "observer"), strings.Join(lines, "\n  "))
	return console.PrintResult(env.Stdout, f.output, summary, map[string]any{"configuration": "0x" + version, "members": members})
}

func (f *memberFlags) list(ctx context.Context, env *cluster.Environment) error {
	rows, err := f.members.List(ctx)
	if err != nil {
		return cluster.Failed(err)
	}
	if f.output != console.Text {
		return f.output.Write(env.Stdout, rows)
	}
	lines := []string{"NUMBER\tCLIENTS\tMEMBER\tROLE\tLAST ZXID"}
	for _, r := range rows {
		lines = append(lines, fmt.Sprintf("%d\t%s\t%s\t%s\t%s",
			f.shown(r.ID), cmp.Or(r.Clients, "-"), r.Member, r.Role, cmp.Or(r.Zxid, "-")))
	}
	_, err = fmt.Fprintln(env.Stdout, strings.Join(console.Table(lines), "\n"))
	return err
}
