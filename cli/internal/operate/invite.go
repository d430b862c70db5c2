package operate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/server"
)

func newInviteCommand(env *cluster.Environment) *cobra.Command {
	var output console.Format
	var valid time.Duration
	c := &cobra.Command{
		Use:   "invite [flags]",
		Short: "Print a token with which one new server can join",
		Long: `Print a token with which one new server can join. It works once and for a limited time.
The token goes to standard output, and the command for the new machine to standard
error.

If the servers use TLS, the new one also needs a certificate or their shared secret. The
token does not contain them.

On a server's machine, root and the server's user can do this. Others must log in as the
super user.`,
		Example: "  zabkeeper node invite\n  zabkeeper node invite --valid 10m --auth digest:super:PASSWORD > token",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if valid < time.Second {
				return errors.New("--valid: at least 1s")
			}
			c, err := env.Cluster.FindToOperate("")
			if err != nil {
				return err
			}
			token, err := server.CreateJoinToken(cmd.Context(), c, valid)
			if errors.Is(err, client.ErrNoAuth) {
				err = remote.NotOperator(err)
			}
			if err != nil {
				return console.Exit(console.StatusFailed, err)
			}
			_, _ = fmt.Fprintf(env.Stderr, "For one server, until %s. On its machine:\n  %s=%s zabkeeper serve --join %s\n",
				time.Now().Add(valid).Format(time.DateTime), server.TokenVariable, token, strings.Join(joinAddresses(cmd.Context(), c), ","))
			_, _ = fmt.Fprintln(env.Stderr, "Add --data, and the --tls or --config that the other servers have. "+
				"For the packaged service, set join and join_token in server.toml instead.")
			return console.PrintResult(env.Stdout, output, token.String(), map[string]any{"token": token.String()})
		},
	}
	output.AddTo(c)
	c.Flags().DurationVar(&valid, "valid", time.Hour, "how long the token is valid")
	return c
}

// joinAddresses returns the servers' addresses for use on another machine. A loopback address would not work there, so
// it is replaced if that server reports a better one.
func joinAddresses(ctx context.Context, c *cluster.Cluster) (addresses []string) {
	for _, address := range c.Addresses() {
		if isLoopback(address) {
			if self, err := c.Asker().Self(ctx, address); err == nil {
				address = addressFromOutside(self)
			}
		}
		addresses = append(addresses, address)
	}
	return addresses
}

// addressFromOutside returns the client address under which a server is listed as a member. If that is missing or is a
// loopback address too, it returns the address at which the server has replied.
func addressFromOutside(self *remote.Self) string {
	for _, member := range self.Ensemble() {
		address := memberlist.Address(&member, false)
		if member.Number == self.Number && address != "" && !isLoopback(address) {
			return address
		}
	}
	return self.Address
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return loopback.Is(host)
}
