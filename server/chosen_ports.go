package server

import (
	"net"

	"github.com/zabkeeper/zabkeeper/node"
)

// logEphemeralPorts logs the addresses whose port the system has chosen, because the settings have the
// port 0. Test harnesses read that line.
func logEphemeralPorts(n *node.Node, o *node.Options, ports *ports) {
	chosen := map[string]any{}
	if hasPortZero(o.ClientAddress) {
		chosen["clients"] = n.ClientAddr().String()
	}
	if hasPortZero(o.TLS.Address) {
		chosen["tls_clients"] = n.SecureAddr().String()
	}
	ports.metrics.collectEphemeralAddresses(chosen, "http")
	ports.admin.collectEphemeralAddresses(chosen, "admin")
	if len(chosen) > 0 {
		o.Log.Info().Fields(chosen).Msg("listening")
	}
}

// collectEphemeralAddresses adds the addresses that had the port 0. That for TLS gets the suffix _tls.
func (h *httpPort) collectEphemeralAddresses(chosen map[string]any, name string) {
	if len(h.listeners) == 0 {
		return
	}
	if hasPortZero(h.plain) {
		chosen[name] = h.listeners[0].Addr().String()
	}
	if hasPortZero(h.secure.Address) {
		chosen[name+"_tls"] = h.listeners[len(h.listeners)-1].Addr().String()
	}
}

func hasPortZero(address string) bool {
	_, port, _ := net.SplitHostPort(address) // an empty address has no port
	return port == "0"
}
