package server

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/sasl/kerberos"
	"github.com/zabkeeper/zabkeeper/migration/replace"
)

// afterReplacement returns what clients of a ZooKeeper could not do any more once this server has its place.
func afterReplacement(c *config.Config, found *replace.Survey) (mistakes, warnings config.Problems) {
	for _, scheme := range slices.Sorted(maps.Keys(found.Schemes)) {
		if !slices.Contains([]string{"world", "digest", "ip", "sasl", "x509"}, scheme) {
			warnings = append(warnings, config.Problem{Value: found.Schemes[scheme], Fix: "set access lists with other schemes first",
				What: fmt.Sprintf("its access list, and maybe others, has the scheme %q, with which no client can log in here", scheme)})
		}
	}
	if c.SASL.Keytab == "" {
		return nil, warnings
	}
	if m, err := kerberos.New(kerberos.Options{Keytab: c.SASL.Keytab, Principal: c.SASL.Principal}); err == nil { // notStartable reports the error
		mistakes = ProblemsIn(m.CheckKeys())
	}
	return mistakes, warnings
}

// duringReplacement returns what happens to clients while this server passes them on to a ZooKeeper that leads.
func (p *Plan) duringReplacement(ctx context.Context, found *replace.Survey) (mistakes, warnings config.Problems) {
	c := p.Config
	const all = "make sure that clients know all servers, and replace the other ZooKeepers soon"
	warn := func(value, what, fix string) {
		warnings = append(warnings, config.Problem{Value: value, What: "while a ZooKeeper leads, " + what, Fix: fix})
	}
	if limit := c.MaxClientConnections; limit > 0 {
		warn(fmt.Sprintf("maxClientCnxns=%d", limit), "the limit applies to all clients of this server together, and further ones must use another server",
			"if it has more clients, raise the limit on the ZooKeepers first")
	}
	if path := found.Schemes["ip"]; path != "" {
		warn(path, "this server turns away clients to which an access list with the scheme ip, such as this one, gives other rights than "+
			"to the server's own address", all)
	}
	if c.TLS.Enabled() {
		warn("TLS", "clients of this server get the leader's certificate, and must use another server unless that has this server's name, too", all)
	}
	ownPrincipal := false
	own, _ := p.clientAddresses(p.own())
	taken := map[string]bool{own: true}
	for _, m := range p.Table.Rows {
		if m.ID == c.ID || m.Observer {
			continue
		}
		ownPrincipal = ownPrincipal || isOwnPrincipal(c.SASL.Principal, p.own().Host, m.Host)
		address, _ := p.clientAddresses(&m)
		if taken[address] || !accepts(ctx, address) && accepts(ctx, m.ServerAddress()) {
			mistakes = append(mistakes, config.Problem{Value: address,
				What: fmt.Sprintf("server %d does not accept clients here, so this server could not pass its own on to it", m.ID),
				Fix:  addClientAddresses})
		}
		taken[address] = true
	}
	if ownPrincipal {
		warn(c.SASL.Principal, "this server turns away clients that log in with Kerberos, because the leader has another principal", all)
	}
	return mistakes, warnings
}

// accepts reports whether a program listens at an address.
func accepts(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: askOthers}).DialContext(ctx, "tcp", address)
	return err == nil && conn.Close() == nil
}
