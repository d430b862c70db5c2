package resolver

import (
	"net"
	"os"
)

// ThisHost returns the name and the addresses of this machine, except loopback.
func ThisHost() (hosts []string) {
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	// Ignore an error, because the host name alone may be enough for the caller.
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() {
			hosts = append(hosts, n.IP.String())
		}
	}
	return hosts
}
