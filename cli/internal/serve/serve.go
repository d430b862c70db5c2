package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/service"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

func newServeCommand(env *cluster.Environment) *cobra.Command {
	var f server.Flags
	var ephemeral bool
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run a server",
		Long:  `Run a server, either as a member of a cluster or on its own.`,
		Example: `  zabkeeper serve                           one server on its own, on loopback
  zabkeeper serve --id 1 --nodes nodes.txt  a server of the cluster in a node table
  zabkeeper serve --join 10.0.0.1:2181      a new server for a running cluster
  zabkeeper serve --config server.toml      with settings in TOML
  zabkeeper serve --zoocfg zoo.cfg          with an unchanged ZooKeeper configuration
  zabkeeper serve --ephemeral               for tests: in memory, on a free port`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q; say what it is: --nodes, --config, --zoocfg, --data, --join or --client-address", args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			warnOfUnreadVariables(env.Stderr, c.Flags())
			f.IDSet = c.Flags().Changed("id")
			if err := f.Validate(); err != nil {
				return err
			}
			if ephemeral {
				return serveEphemeral(c.Context(), env, f.ClientAddress)
			}
			origin, err := launch.InheritedOrigin()
			if err != nil {
				return err
			}
			return serve(c.Context(), f, origin, env)
		},
	}
	addServerFlags(c, &f)
	c.Flags().BoolVar(&ephemeral, "ephemeral", false,
		"keep everything in memory, use a free port, and print the address as JSON when the server is ready")
	for _, other := range []string{"nodes", "data", "config", "zoocfg", "join", "tls", "tls-dir", "all-addresses"} {
		c.MarkFlagsMutuallyExclusive("ephemeral", other)
	}
	flagcheck.Declare(c,
		flagcheck.With("ephemeral").Reads("ephemeral client-address"),
		flagcheck.With("zoocfg").Ignores("host ports priority"),
		flagcheck.Without("zoocfg").Ignores("one-by-one"),
	)
	return c
}

// addServerFlags adds the flags that describe a server.
func addServerFlags(c *cobra.Command, f *server.Flags) {
	c.Flags().Uint32Var(&f.ID, "id", 0,
		"this server's number in the node table (default: the row with this machine's name or address)")
	c.Flags().StringVar(&f.Nodes, "nodes", "", "node table")
	c.Flags().BoolVar(&f.AllAddresses, "all-addresses", false,
		"listen for servers and clients on all addresses, and not on that in the node table, as behind NAT")
	c.Flags().StringVar(&f.Data, "data", "",
		"data directory (default ~/.zabkeeper, /var/lib/zabkeeper/ID with --nodes, /var/lib/zabkeeper with --config)")
	c.Flags().StringVar(&f.Settings, "config", "", "settings in TOML")
	c.Flags().StringVar(&f.ZooCfg, "zoocfg", "", "zoo.cfg to use instead of a node table and settings")
	c.Flags().StringVar(&f.ClientAddress, "client-address", "", "address for clients, HOST:PORT (default: from the node table)")
	c.Flags().StringVar(&f.Admin, "admin", "",
		"address for the web page and admin commands, such as localhost:8080 (default: admin=PORT in the node table)")
	c.Flags().StringVar(&f.Join, "join", "",
		"follow the cluster of these servers, HOST:PORT[,HOST:PORT...]; 'zabkeeper node add' then makes this one a member")
	c.Flags().StringVar(&f.Token, "token", "", "with --join: the token that 'zabkeeper node invite' printed ($"+server.TokenVariable+")")
	c.Flags().StringVar(&f.TokenFile, "token-file", "", "with --join: a file with the token")
	c.MarkFlagsMutuallyExclusive("token", "token-file")
	c.Flags().StringVar(&f.Host, "host", "",
		"with --join: this server's address for the others (default: the one that reaches the cluster)")
	c.Flags().IntSliceVar(&f.Ports, "ports", nil,
		"with --join: server_port,leader_port,client_port (default: the cluster's, or free ones)")
	c.Flags().IntVar(&f.Priority, "priority", 0, "with --join: leaders with a lower priority hand over to this server, once it votes")
	c.Flags().StringVar(&f.Faults, "faults", "",
		"fail on purpose, for tests: none, drop, or propose:10s,acknowledge:20s,commit:30s; see 'zabkeeper fault'")
	c.Flags().StringVar(&f.Faults, "mode", "", "short form of --faults: p:10::a:20::c:30 in seconds, or d:0")
	c.MarkFlagsMutuallyExclusive("faults", "mode")
	c.Flags().StringVar(&f.LogLevel, "log-level", "", "trace, debug, info, warn or error")
	console.Complete(c, "log-level", "trace", "debug", "info", "warn", "error")
	cluster.AddTLSDirectory(c, &f.TLS, "encrypt with the files of 'zabkeeper cert' or cert-manager in this directory")
	c.Flags().StringVar(&f.TLS, "tls", "", "a directory, like --tls-dir; or a file with a secret, to encrypt only between servers")
	c.Flags().StringVar(&f.Pprof, "pprof", "", "serve profiles of this process at HOST:PORT, for 'go tool pprof'")
	c.Flags().BoolVar(&f.OneByOne, "one-by-one", true,
		"with --zoocfg: take the place of one ZooKeeper while the others of its ensemble continue; otherwise wait for a majority")
}

// serve runs a server until it ends.
func serve(ctx context.Context, f server.Flags, origin server.Origin, env *cluster.Environment) error {
	defer service.Begin(&env.Streams)()
	_, terminal := console.Terminal(env.Stdout)
	return exitFor(server.Serve(ctx, f, server.Environment{Origin: origin, Find: findCluster, Stdout: env.Stdout, Terminal: terminal}))
}

// exitFor gives an error of the packages server and launch its exit status.
func exitFor(err error) error {
	stopped, ok := errors.AsType[*server.Error](err)
	if !ok {
		return console.Failed(err)
	}
	if stopped.Logged {
		err = nil
	}
	if stopped.Misconfigured {
		return console.Exit(console.StatusUsage, err)
	}
	return console.Exit(console.StatusFailed, err)
}

// findCluster finds the cluster that a server joins. Only the environment supplies its credentials.
func findCluster(addresses string) (_ remote.Cluster, encrypted bool, _ error) {
	var connection cluster.Flags
	found, err := connection.Find(addresses)
	if err != nil {
		return nil, false, err
	}
	return found, connection.Encrypted(), nil
}

// serveEphemeral runs a server in memory until a signal ends it. It prints one line, with its
// address, when it serves clients.
func serveEphemeral(ctx context.Context, env *cluster.Environment, address string) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	s, err := embedded.New(embedded.Options{Address: address})
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	if err := json.NewEncoder(env.Stdout).Encode(map[string]string{"address": s.Address()}); err != nil {
		_ = s.Close() // the write's error is more useful
		return console.Exit(console.StatusFailed, err)
	}
	<-ctx.Done()
	return console.Failed(s.Close())
}
