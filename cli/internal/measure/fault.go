package measure

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/node/top"
)

func newFaultCommand(env *cluster.Environment) *cobra.Command {
	var mode string
	cmd := &cobra.Command{
		Use:         "fault [HOST:PORT | NUMBER] [FAULTS]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Slow down or cut off a server on purpose, for tests",
		Long: `Show or change the faults of a server that was started with --faults:

  propose:10s       delay proposals, and writes on their way to the leader
  acknowledge:20s   delay the acknowledgements that the server sends as a follower
  commit:30s        delay commits
  drop              drop all messages from and to other servers
  none              no faults

Separate several faults with commas. The short form of the delays is
--mode p:10::a:20::c:30, in seconds; that of drop is --mode d:0.`,
		Example: `  zabkeeper fault localhost:2181 propose:10s
  zabkeeper fault localhost:2181 none
  zabkeeper fault --mode p:10::a:20::c:30 localhost:2181`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			address, spec := cluster.Address(args), mode
			if _, err := faults.Parse(address); err == nil && address != "" && len(args) == 1 {
				address, args = "", []string{"", address}
			}
			if len(args) == 2 {
				spec = args[1]
			}
			if len(args) == 2 && mode != "" {
				return errors.New("give either FAULTS or --mode, not both")
			}
			if _, err := faults.Parse(spec); err != nil {
				return err
			}
			if number, err := strconv.ParseUint(address, 10, 31); err == nil {
				if address, err = memberAddress(cmd.Context(), env, uint32(number)); err != nil {
					return err
				}
			}
			return sendOperatorCommand(cmd.Context(), env, address, strings.TrimSpace("fault "+spec))
		},
	}
	cmd.Flags().StringVar(&mode, "mode", "", "the faults in short form")
	flagcheck.Declare(cmd,
		flagcheck.Address(faultHasAddress),
	)
	return cmd
}

func faultHasAddress(l *flagcheck.Line) bool {
	if !l.HasAddress(0) {
		return false
	}
	if _, err := strconv.Atoi(l.Args[0]); err == nil { // a server's number, which the command looks up at --server
		return false
	}
	_, err := faults.Parse(l.Args[0])
	return err != nil || len(l.Args) == 2
}

// lowestUserPort is the first unprivileged port. Server numbers are rarely this high, so an argument of at least this
// value is probably a port without a host.
const lowestUserPort = 1024

// memberAddress returns the client address of the server whose number the user has typed.
func memberAddress(ctx context.Context, env *cluster.Environment, typed uint32) (string, error) {
	c, err := env.Cluster.Find("")
	if err != nil {
		return "", err
	}
	for _, address := range c.Addresses() {
		contact, err := c.Asker().Self(ctx, address)
		if err != nil {
			continue
		}
		number := serverzero.Internal(typed, contact.HasZero)
		// Keep the address that the user gave: behind NAT, it may be the only one that grants operator rights.
		if number == contact.Number {
			return address, nil
		}
		if member := c.Asker().Member(ctx, contact, number); member != nil {
			return member.Address, nil
		}
	}
	if typed >= lowestUserPort && typed <= math.MaxUint16 {
		return "", fmt.Errorf("%d is a port without a host; did you mean localhost:%[1]d?", typed)
	}
	return "", fmt.Errorf("no server with the number %d answers; see 'zabkeeper node list', or give HOST:PORT", typed)
}

// sendOperatorCommand sends an operator's command to a server and prints the reply.
func sendOperatorCommand(ctx context.Context, env *cluster.Environment, address, command string) error {
	c, err := env.Cluster.Find(address)
	if err != nil {
		return err
	}
	servers := c.Addresses()
	server := servers[0]
	if len(servers) > 1 {
		server = c.LocalFirst(ctx, servers)[0]
	}
	answer, err := c.Operate(ctx, server, command)
	if _, refused := errors.AsType[*top.RefusedError](err); refused {
		return console.Exit(console.StatusFailed, fmt.Errorf("%s: %w", server, err))
	}
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	_, err = fmt.Fprintln(env.Stdout, strings.TrimSpace(answer))
	return err
}
