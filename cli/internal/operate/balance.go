package operate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/balancer"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/service"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/system/logqueue"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/server"
)

type balanceFlags struct {
	nodes, listen, status, level string
	expect, clientsMax           int
	proxy, keep, encrypt, remote bool
	jaas                         string
	pipeline, remoteDrain        bool
}

func newBalanceCommand(env *cluster.Environment) *cobra.Command {
	var f balanceFlags
	cmd := &cobra.Command{
		Use:   "balance [--nodes FILE] [--listen ADDRESS] [--status ADDRESS]",
		Short: "Balance client connections across the servers of a cluster",
		Long: `Give clients one address for the whole cluster. A new client goes to the healthy server
with the fewest clients; a client that reconnects goes back to the server that has its
session. If a server fails, its clients reconnect to another one and keep their
sessions.

The servers come from the node table. Without one, the address of any server is enough:
balance learns the others from it, and follows changes of the membership. It accepts
clients once the expected number of servers is up.

With --keep-connections, clients do not notice when their server stops or crashes: balance
continues their connections on another one. Run it beside the application. If that logs in
with SASL and a password, name its JAAS file with --jaas.

Clients connect without TLS. With --encrypt, balance connects them to the servers with TLS,
and they all get the identity of --cert. Without it, --ca and --cert are only for the
health checks.

With --status, an HTTP server shows who leads and how many clients each server has. It
also has metrics for Prometheus, and drains servers for requests from this machine:

  curl ADDRESS/                            status; also /status.json, /leader, /health, /metrics
  curl -X POST ADDRESS/servers/2/drain     move the clients of server 2 to other servers
  curl -X POST ADDRESS/servers/2/undrain   let server 2 have clients again`,
		Example: `  zabkeeper balance --nodes nodes.txt --listen :2181 --status 127.0.0.1:8181
  zabkeeper balance --server 10.0.0.1:2181,10.0.0.2:2181 --listen :2180
  zabkeeper balance --server n1:2181 --keep-connections --encrypt --ca ca.pem --cert app.pem`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// $ZABKEEPER_CERT usually names an administrator's certificate, as in the tutorial, so do not lend it to
			// the clients.
			if f.encrypt && cmd.Flag("cert").Value.String() == "" && os.Getenv("ZABKEEPER_CERT") != "" {
				return console.Exit(console.StatusUsage, errors.New("with --encrypt, every client could get the identity of $ZABKEEPER_CERT; "+
					"name the application's certificate with --cert, or unset the variable"))
			}
			return balance(cmd.Context(), env, f)
		},
	}
	cmd.Flags().StringVar(&f.nodes, "nodes", "", "node table")
	cmd.Flags().StringVar(&f.listen, "listen", "127.0.0.1:"+client.DefaultPort, "address for clients")
	cmd.Flags().StringVar(&f.status, "status", "", "HTTP address for status, metrics and draining")
	cmd.Flags().BoolVar(&f.remoteDrain, "allow-remote-drain", false, "let every machine that reaches --status drain servers")
	cmd.Flags().IntVar(&f.expect, "expect", 0, "accept clients when this many servers are up (default: a majority)")
	cmd.Flags().IntVar(&f.clientsMax, "clients-max", 10_000, "maximum number of connections")
	cmd.Flags().BoolVar(&f.proxy, "proxy-protocol", false,
		"tell zabkeeper's servers the address of each client; their setting 'proxies' must include this machine")
	cmd.Flags().BoolVar(&f.keep, "keep-connections", false, "move clients to another server without disconnecting them")
	cmd.Flags().StringVar(&f.jaas, "jaas", "", "the application's JAAS file, to repeat its SASL login when a connection moves")
	cmd.Flags().BoolVar(&f.pipeline, "pipeline-writes", false, "do not hold writes until earlier reads are answered; a crash may then disconnect")
	cmd.Flags().BoolVar(&f.encrypt, "encrypt", false, "connect clients to the servers with TLS; --listen must be a loopback address")
	cmd.Flags().BoolVar(&f.remote, "allow-remote-clients", false, "with --encrypt, allow any address in --listen")
	cmd.Flags().StringVar(&f.level, "log-level", "info", "trace, debug, info, warn or error")
	console.Complete(cmd, "log-level", "trace", "debug", "info", "warn", "error")
	env.Cluster.AddTo(cmd)
	cmd.MarkFlagsMutuallyExclusive("nodes", "server")
	cmd.MarkFlagsMutuallyExclusive("nodes", "cluster")
	cmd.MarkFlagsMutuallyExclusive("encrypt", "proxy-protocol")
	flagcheck.Declare(cmd,
		flagcheck.NoLogin(),
		flagcheck.Without("status").Ignores("allow-remote-drain"),
		flagcheck.With("nodes").Ignores("server"),
	)
	return cmd
}

// balance runs until a signal ends it.
func balance(ctx context.Context, env *cluster.Environment, f balanceFlags) error {
	defer service.Begin(&env.Streams)()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	listen, err := resolver.ListenAddress(ctx, f.listen)
	// Check the address now, because the port is opened only once the servers are up.
	if err != nil {
		return fmt.Errorf("--listen %s: give HOST:PORT or :PORT: %w", f.listen, err)
	}
	if err := f.checkListen(listen); err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	if !f.keep && (f.jaas != "" || f.pipeline) {
		return console.Exit(console.StatusUsage, errors.New("--jaas and --pipeline-writes have no effect without --keep-connections; add it"))
	}
	login := &jaasLogin{file: f.jaas}
	if f.jaas != "" {
		if err := login.read(); err != nil {
			return console.Exit(console.StatusUsage, fmt.Errorf("--jaas: %w", err))
		}
	}
	o, err := balancerOptions(ctx, env, f)
	if errors.Is(err, balancer.ErrDiscovery) {
		return console.Exit(console.StatusNoServers, err)
	}
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	// Require explicit TLS flags. Certificates from the environment or this machine's settings are usually an
	// administrator's.
	if f.encrypt && (o.Dialer == nil || env.Cluster.InheritsTLS()) {
		return console.Exit(console.StatusUsage, errors.New("--encrypt needs --ca, --cert, --tls, or a --cluster that uses TLS"))
	}
	if !f.encrypt && serversRequireTLS(ctx, &o) {
		return console.Exit(console.StatusUsage, errors.New("the servers require TLS; add --encrypt, "+
			"which gives every client of this balancer the identity of its certificate"))
	}
	// Drop TLS settings that come only from the environment. They may be meant for another cluster, and every server
	// that can take this balancer's clients also answers probes without TLS.
	if f.nodes != "" && env.Cluster.DropInheritedTLS() {
		o.Dialer = nil
	}
	out := logqueue.New(env.Stdout)
	defer out.Close()
	_, terminal := console.Terminal(env.Stdout)
	log, err := server.NewLogger(&config.Log{Level: f.level, Format: "auto"}, terminal, out)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	o.Log = log
	if f.jaas != "" {
		o.Login = func() (user, password string) { return login.current(log) }
	}
	// Each client takes two file descriptors: one for its own connection, and one for the connection to a server.
	if limit := resources.FitClients(o.ClientsMax, 2); limit != o.ClientsMax {
		o.ClientsMax = limit
		log.Info().Int("clients", limit).Int("descriptors", resources.Descriptors()).
			Msg("the limit of open files (LimitNOFILE, ulimit -n) decides how many clients can connect")
	}
	b, err := balancer.New(o)
	if err != nil {
		return console.Exit(console.StatusUsage, err)
	}
	defer b.Close()
	failed := make(chan error, 2)
	if f.status != "" {
		l, err := resolver.Listen(f.status)
		if err != nil {
			return console.Exit(console.StatusFailed, err)
		}
		log.Info().Str("address", l.Addr().String()).Msg("status")
		status := &http.Server{Handler: b.Handler(), ReadHeaderTimeout: 5 * time.Second}
		defer status.Close() //nolint:errcheck // the process ends
		go func() { failed <- status.Serve(l) }()
	}
	log.Info().Int("servers", len(o.Servers)).Msg("waiting for the expected number of servers")
	if err := b.AwaitExpected(ctx); err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	l, err := resolver.Listen(f.listen)
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	log.Info().Str("address", l.Addr().String()).Msg("serving clients")
	go func() { failed <- b.Serve(l) }()
	select {
	case <-ctx.Done():
		log.Info().Msg("shutting down")
		return nil
	case err := <-failed:
		return console.Exit(console.StatusFailed, fmt.Errorf("the balancer failed: %w", err))
	}
}

// checkListen refuses a non-loopback address with --encrypt, unless --allow-remote-clients is given. Without this
// check, other machines could use the balancer's certificate, and would send their traffic in clear text.
func (f *balanceFlags) checkListen(address *net.TCPAddr) error {
	if f.remote && !f.encrypt {
		return errors.New("--allow-remote-clients has no effect without --encrypt; remove it")
	}
	if f.encrypt && !f.remote && !address.IP.IsLoopback() {
		return fmt.Errorf("with --encrypt, whoever reaches %s would get the identity of the certificate, over a connection without TLS; "+
			"listen on 127.0.0.1, or add --allow-remote-clients", f.listen)
	}
	return nil
}

// serversRequireTLS reports whether some server answers health checks, but none of them would serve a plaintext client.
func serversRequireTLS(ctx context.Context, o *balancer.Options) bool {
	var servers []diagnosis.Server
	for _, b := range o.Servers {
		servers = append(servers, diagnosis.Server{ID: b.ID, Address: b.Address})
	}
	plain := remote.Asker{Dial: resolver.Dial, Timeout: remote.AskTime}
	if answers := plain.Servers(ctx, servers); diagnosis.AnyAnswered(answers) {
		return !slices.ContainsFunc(answers, func(s diagnosis.Server) bool { return s.Answered() && !demandsTLS(ctx, s) })
	}
	encrypted := remote.Asker{Dial: o.Dialer, Timeout: remote.AskTime}
	return o.Dialer != nil && diagnosis.AnyAnswered(encrypted.Servers(ctx, servers))
}

// demandsTLS reports whether a port that answers plain health checks wants TLS from the balancer's clients, as with
// 'serve --tls'. The server's word is not enough, because it may have a plain port on loopback, and another one for TLS.
func demandsTLS(ctx context.Context, s diagnosis.Server) bool {
	if s.Self == nil || !s.Self.Clients.TLS {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, remote.AskTime)
	defer cancel()
	nc, err := resolver.Dial(ctx, "tcp", s.Address)
	if err != nil {
		return false
	}
	defer nc.Close() //nolint:errcheck // nothing is left to send
	speaks, _ := remote.SpeaksTLS(ctx, nc)
	return speaks
}

func balancerOptions(ctx context.Context, env *cluster.Environment, f balanceFlags) (balancer.Options, error) {
	o := balancer.Options{
		Expected:        f.expect,
		ClientsMax:      f.clientsMax,
		ProxyProtocol:   f.proxy,
		KeepConnections: f.keep,
		PipelineWrites:  f.pipeline,
		Encrypt:         f.encrypt,
		RemoteDrain:     f.remoteDrain,
	}
	if f.nodes == "" {
		// A sidecar often inherits the variable of its application, which applies the chroot itself.
		isInherited := !env.Cluster.NamedByFlags()
		env.Cluster.AcceptsRootChroot = isInherited
		c, err := env.Cluster.Find("")
		if err != nil {
			return o, err
		}
		if c.Chroot != "" && !isInherited {
			return o, fmt.Errorf("the balancer cannot confine its clients to %s; "+
				"remove that path here, and add it to their connect strings", c.Chroot)
		}
		if c.Chroot != "" {
			_, _ = fmt.Fprintf(env.Stderr, "warning: the balancer ignores the path %s, "+
				"so its clients get the whole tree; add the path to their connect strings\n", c.Chroot)
		}
		o.Follow = true
		o.Dialer = c.Dialer
		err = o.Discover(ctx, c.Addresses())
		return o, err
	}
	c, err := env.Cluster.FindTable(f.nodes, env.Stderr)
	if err != nil {
		return o, err
	}
	o.Dialer = c.Dialer
	table := c.Table()
	o.HasZero = table.HasZero()
	for i := range table.Rows {
		r := &table.Rows[i]
		if r.ClientPort == 0 {
			return o, fmt.Errorf("%s: server %d has no client_port; add one", f.nodes, r.ID)
		}
		o.Servers = append(o.Servers, balancer.Server{ID: r.ID, Address: r.ClientAddress()})
	}
	return o, nil
}
