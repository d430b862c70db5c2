package cluster

import (
	"net"
	"net/netip"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
	"github.com/zabkeeper/zabkeeper/internal/socket"
	"github.com/zabkeeper/zabkeeper/server"
)

// installedSettings is the file from which the package's service starts the server.
const installedSettings = "/etc/zabkeeper/server.toml"

// defaultPort is client.DefaultPort as a number.
const defaultPort = 2181

// ownServer is the server that a command uses if the user names none.
type ownServer struct {
	address string
	tls     *certificates.Options // nil if the port needs none
	table   *config.Table         // nil if unknown
}

func findOwnServer() ownServer {
	return chooseOwnServer(installedSettings, socket.Listening(defaultPort))
}

// chooseOwnServer returns this machine's server. listening has the addresses at which programs listen on the default port.
//
// A server at localhost comes first, because scripts rely on that default. The settings come next, because they also name a server
// that is down. Users who may not read them still find a server that runs.
func chooseOwnServer(settings string, listening []netip.Addr) ownServer {
	localhost := ownServer{address: "localhost:" + client.DefaultPort}
	installed, isInstalled := readOwnServer(settings)
	if slices.ContainsFunc(listening, servesLocalhost) {
		if isInstalled && installed.mayListenAtLocalhost(listening) {
			return installed
		}
		return localhost
	}
	if isInstalled && installed.address != localhost.address { // the package's defaults are also on machines that only run commands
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

// readOwnServer returns false if the settings are missing, cannot be read, or would start no server.
func readOwnServer(settings string) (ownServer, bool) {
	plan, err := server.Resolve(server.Flags{Settings: settings})
	if err != nil {
		return ownServer{}, false
	}
	address, tls, err := plan.Reach()
	if err != nil {
		return ownServer{}, false
	}
	if address == "127.0.0.1:"+client.DefaultPort {
		address = "localhost:" + client.DefaultPort
	}
	return ownServer{address, tls, plan.Table}, true
}

// Table returns the node table from which the cluster was found, or nil.
func (c *Cluster) Table() *config.Table { return c.table }
