package serve

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/config"
)

// Flags are the flags of the command serve.
type Flags struct {
	id     uint32
	nodes  string
	data   string
	config string
	zoocfg string
	listen string
	admin  string
	level  string
	Join   string
	Host   string
	ports  []int
	faults string
	mode   string
	pprof  string
	TLS    string
	// token and tokenFile say that this server may join.
	token, tokenFile string
	memory           bool              // --ephemeral
	helper           bool              // the server is a part of a command, and serves no clients
	serverTLS        *config.ServerTLS // of a helper; see UseKeysOf
	oneByOne         bool
	container        *config.Container
}

// withZooCfg returns the flags of 'serve --zoocfg'.
func withZooCfg(file string) Flags { return Flags{zoocfg: file, oneByOne: true} }

func newServeCommand(env *cluster.Environment) *cobra.Command {
	var f Flags
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run a server",
		Long: `Run a server, either as a member of a cluster or on its own.

  zabkeeper serve                           one server on its own, on loopback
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
			if f.Join == "" && (f.Host != "" || len(f.ports) > 0 || f.token != "" || f.tokenFile != "") {
				return errors.New("--host, --ports and --token can only be used with --join")
			}
			if f.memory {
				return serveEphemeral(c.Context(), env, f.listen)
			}
			return serve(c.Context(), f, env.Stdout)
		},
	}
	c.Flags().Uint32Var(&f.id, "id", 0,
		"this server's number in the node table (default: the row with this machine's name or address)")
	c.Flags().StringVar(&f.nodes, "nodes", "", "node table")
	c.Flags().StringVar(&f.data, "data", "",
		"data directory (default ~/.zabkeeper, or /var/lib/zabkeeper/ID with a node table)")
	c.Flags().StringVar(&f.config, "config", "", "settings in TOML")
	c.Flags().StringVar(&f.zoocfg, "zoocfg", "", "zoo.cfg to use instead of a node table and settings")
	c.Flags().StringVar(&f.listen, "client-address", "", "address for clients, HOST:PORT (default: from the node table)")
	c.Flags().StringVar(&f.admin, "admin", "",
		"address for the web page and admin commands, such as localhost:8080 (default: admin=PORT in the node table)")
	c.Flags().StringVar(&f.Join, "join", "",
		"follow the cluster of these servers, HOST:PORT[,HOST:PORT...]; 'zabkeeper node add' then makes this one a member")
	c.Flags().StringVar(&f.token, "token", "", "with --join: the token that 'zabkeeper node invite' printed ($"+TokenVariable+")")
	c.Flags().StringVar(&f.tokenFile, "token-file", "", "with --join: a file with the token")
	c.MarkFlagsMutuallyExclusive("token", "token-file")
	c.Flags().StringVar(&f.Host, "host", "",
		"with --join: this server's address for the others (default: the one that reaches the cluster)")
	c.Flags().IntSliceVar(&f.ports, "ports", nil,
		"with --join: server_port,leader_port,client_port (default: the cluster's, or free ones)")
	c.Flags().StringVar(&f.faults, "faults", "",
		"fail on purpose, for tests: none, drop, or propose:10s,acknowledge:20s,commit:30s; see 'zabkeeper fault'")
	c.Flags().StringVar(&f.mode, "mode", "", "short form of --faults: p:10::a:20::c:30 in seconds, or d:0")
	c.MarkFlagsMutuallyExclusive("faults", "mode")
	c.Flags().StringVar(&f.level, "log-level", "", "trace, debug, info, warn or error")
	console.Complete(c, "log-level", "trace", "debug", "info", "warn", "error")
	c.Flags().StringVar(&f.TLS, "tls", "", "encrypt with the files that 'zabkeeper cert' wrote to this directory, or between servers with the secret in this file")
	c.Flags().BoolVar(&f.memory, "ephemeral", false,
		"keep everything in memory, use a free port, and print the address as JSON when the server is ready")
	c.Flags().StringVar(&f.pprof, "pprof", "", "serve profiles of this process at HOST:PORT, for 'go tool pprof'")
	c.Flags().BoolVar(&f.oneByOne, "one-by-one", true,
		"with --zoocfg: take the place of one ZooKeeper while the others of its ensemble continue; otherwise wait for a majority")
	for _, other := range []string{"nodes", "data", "config", "zoocfg", "join", "tls"} {
		c.MarkFlagsMutuallyExclusive("ephemeral", other)
	}
	return c
}
