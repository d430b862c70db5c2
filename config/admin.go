package config

import (
	"fmt"
	"net"
	"strings"
)

// Admin configures the operators' HTTP server with ZooKeeper's commands and the web page.
type Admin struct {
	Address  string `toml:"address"`
	Commands string `toml:"commands"` // path prefix of the commands
	Write    bool   `toml:"write"`    // lets the web page change nodes, if ACLs allow it
	// Snapshot and Restore enable the commands that return and replace the whole tree. A caller of these commands needs
	// all permissions on the root node, but by default every client has them.
	Snapshot bool `toml:"snapshot"`
	Restore  bool `toml:"restore"`
}

// finishAdmin handles the keys of ZooKeeper's admin server, which is off by default, as in ZooKeeper 3.10. For HTTPS,
// the admin server uses the certificates for TLS between servers, as in ZooKeeper.
func (z *zooCfg) finishAdmin() {
	admin, https := &z.config.Admin, &z.config.AdminTLS
	if port := z.values["admin.serverPort"]; port.key != nil && z.values["admin.enableServer"].key == nil {
		z.warn(port.property, "no effect, because the admin server is off by default, as in ZooKeeper 3.10", "write admin.enableServer=true")
	}
	z.config.adminUnmentioned = z.values["admin.enableServer"].key == nil && z.values["admin.serverPort"].key == nil
	if !z.has("admin.enableServer") || !z.isOn("admin.enableServer") {
		return
	}
	if url := z.values["admin.commandURL"]; url.key != nil {
		admin.Commands = url.value
		if !strings.HasPrefix(url.value, "/") || strings.Trim(url.value, "/") == "" {
			z.problem(url.property, "not a path", "write a path like /commands")
		}
	}
	port, host := "8080", strings.Trim(z.text("admin.serverAddress"), "[]")
	if p := z.values["admin.serverPort"]; p.key != nil {
		port = fmt.Sprint(p.parsed)
		if !isPortNumber(port, 0) {
			z.problem(p.property, "not a port", "write a number from 1 to 65535")
			return
		}
	}
	if host == "0.0.0.0" {
		host = ""
	}
	admin.Address = net.JoinHostPort(host, port)
	admin.Snapshot, admin.Restore = z.isOn("admin.snapshot.enabled"), z.isOn("admin.restore.enabled")
	if !z.isOn("admin.forceHttps") && !z.isOn("admin.portUnification") {
		return
	}
	https.Certificates, https.Address, https.Clients = z.config.ServerTLS.Certificates, admin.Address, "none"
	if z.isOn("admin.needClientAuth") {
		https.Clients = "need"
	}
	if z.isOn("admin.forceHttps") {
		admin.Address = ""
	}
}
