package cluster

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/server"
)

// InstalledSettings is the file from which the package's service starts the server.
const InstalledSettings = "/etc/zabkeeper/server.toml"

// chartCertificates is the directory that the Helm chart passes to its servers with --tls.
const chartCertificates = "/etc/zabkeeper-tls"

// defaultPort is client.DefaultPort as a number.
const defaultPort = 2181

// defaultAddress is where a server without settings listens.
const defaultAddress = "localhost:" + client.DefaultPort

// connectRetryInterval is the time between two attempts to connect to a server that may be starting.
const connectRetryInterval = 50 * time.Millisecond

// ownServer is the server that a command uses if the user names none.
type ownServer struct {
	address string
	tls     *certificates.Options // nil if the port needs none
	table   *config.Table         // nil if unknown
}

func findOwnServer() ownServer {
	listening := func() []netip.Addr { return socket.Listening(defaultPort) }
	return awaitOwnServer(InstalledSettings, listening, func() bool { return acceptsSoon(defaultAddress) })
}

// awaitOwnServer is like chooseOwnServer, but it tries to connect to localhost before it settles on another address. A
// script may have started a server on localhost a moment ago, and the script's writes must not go to the machine's real
// cluster. Also, the kernel's list of listening sockets lacks ports that a firewall rule forwards, and only Linux
// provides that list.
func awaitOwnServer(settings string, listening func() []netip.Addr, localhostAccepts func() bool) ownServer {
	addresses := listening()
	own := chooseOwnServer(settings, addresses)
	if own.address == defaultAddress || slices.ContainsFunc(addresses, servesLocalhost) {
		return own
	}
	if !localhostAccepts() {
		return own
	}
	return chooseOwnServer(settings, append(listening(), netip.IPv6Loopback()))
}

// acceptsSoon reports whether a program accepts a connection within refusalGrace. It sends nothing.
func acceptsSoon(address string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), refusalGrace)
	defer cancel()
	for {
		nc, err := resolver.Dial(ctx, "tcp", address)
		if err == nil {
			_ = nc.Close() // nothing was written
			return true
		}
		if !wait.For(connectRetryInterval, ctx.Done()) {
			return false
		}
	}
}

// chooseOwnServer returns this machine's server. The argument 'listening' holds the addresses at which programs listen
// on the default port.
//
// A server at localhost has priority, because scripts rely on that default. Next comes the server that the settings
// file describes, even if that server is down. Last, if exactly one address listens on the default port, that address
// is chosen, so that users who cannot read the settings still find a running server.
func chooseOwnServer(settings string, listening []netip.Addr) ownServer {
	localhost := ownServer{address: defaultAddress}
	installed, isInstalled := readOwnServer(settings)
	if slices.ContainsFunc(listening, servesLocalhost) {
		if isInstalled && installed.mayListenAtLocalhost(listening) {
			return installed
		}
		return localhost
	}
	// A settings file with the default values does not show that this machine has a server, because it is also
	// installed on machines that only run client commands.
	isDefault := installed.address == localhost.address && installed.tls == nil
	if isInstalled && !isDefault {
		return installed
	}
	if len(listening) == 1 {
		return ownServer{address: netip.AddrPortFrom(listening[0], defaultPort).String()}
	}
	return localhost
}

func servesLocalhost(a netip.Addr) bool {
	return a.IsUnspecified() || a == netip.IPv6Loopback() || a == netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

// mayListenAtLocalhost reports whether the program that serves localhost's default port can be this server.
func (s *ownServer) mayListenAtLocalhost(listening []netip.Addr) bool {
	host, port, _ := net.SplitHostPort(s.address)
	if port != client.DefaultPort {
		return false
	}
	return host == "localhost" || slices.ContainsFunc(listening, netip.Addr.IsUnspecified)
}

// readOwnServer returns the server that a settings file describes. It returns false if the file is missing, cannot be
// read, or would start no server.
func readOwnServer(settings string) (ownServer, bool) {
	plan, err := resolveOwnServer(settings)
	if err != nil || plan.Table == nil {
		return ownServer{}, false
	}
	address, tls, err := plan.LocalClientEndpoint()
	if err != nil {
		return ownServer{}, false
	}
	if address == "127.0.0.1:"+client.DefaultPort {
		address = defaultAddress
	}
	return ownServer{address, tls, plan.Table}, true
}

func resolveOwnServer(settings string) (*server.Plan, error) {
	if _, err := os.Stat(settings); err != nil { // Resolve would notice only after it has decoded the defaults
		return nil, err
	}
	flags := server.Flags{Settings: settings}
	if _, err := os.Stat(chartCertificates); err == nil && settings == InstalledSettings {
		flags.TLS = chartCertificates
	}
	return server.Resolve(flags)
}

// Table returns the node table from which the cluster was found, or nil.
func (c *Cluster) Table() *config.Table { return c.table }
