package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
)

// This file decides which server of a named cluster is this machine's. The file local_server.go finds the server for a
// user who has named none.

// onThisMachine returns the addresses that lead to this machine, each of them once. It asks no server.
func onThisMachine(ctx context.Context, servers []string) (local []string) {
	resolved := resolver.OnThisHost(ctx, slices.DeleteFunc(slices.Clone(servers), isService))
	for _, s := range servers {
		if (isWildcard(s) || slices.Contains(resolved, s)) && !slices.Contains(local, s) {
			local = append(local, s)
		}
	}
	return local
}

func isWildcard(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip, _ := netip.ParseAddr(host) // a name is no wildcard
	return err == nil && (host == "" || ip.IsUnspecified())
}

// FindLocal returns the one server that a health check asks, whether or not it runs. A single address is taken as written, unless
// lock, elect or watch has passed it on. Otherwise it is the listed server that is on this machine, and 'chosen' is true.
func (f *Flags) FindLocal(ctx context.Context, args []string) (_ *Cluster, chosen bool, err error) {
	c, err := f.FindToOperate(strings.Join(withoutChroots(args), ","))
	if err != nil {
		return nil, false, err
	}
	servers := c.Addresses()
	// SRV records that name only another machine's server, as while a cluster starts, are no single address.
	if len(servers) == 1 && servers[0] == c.Servers[0] && !c.passedOn {
		return c.At(servers), false, nil
	}
	local := onThisMachine(ctx, servers)
	switch len(local) {
	case 0:
		return nil, false, fmt.Errorf("no server of %s is on this machine; name the one to ask, as in 'zabkeeper status --local %s'",
			strings.Join(c.Servers, ","), servers[0])
	case 1:
		return c.At(local), true, nil
	}
	return nil, false, fmt.Errorf("several servers are on this machine; name the one to ask:\n  zabkeeper status --local %s",
		strings.Join(local, "\n  zabkeeper status --local "))
}

func withoutChroots(addresses []string) (hosts []string) {
	for _, a := range addresses {
		if _, isService := resolver.ServiceName(a); isService || !strings.Contains(a, "://") { // parse explains a URL
			a, _ = connectstring.Split(a)
		}
		if a != "" {
			hosts = append(hosts, a)
		}
	}
	return hosts
}

// localServers returns the cluster's servers on this machine. If c lists none, it looks among the other members.
func (c *Cluster) localServers(ctx context.Context) []string {
	servers := resolver.Targets(ctx, c.Servers)
	if listed := onThisMachine(ctx, servers); len(listed) > 0 {
		return listed
	}
	contact := c.firstAnswer(ctx, servers, func(*remote.Self) bool { return true })
	if contact == nil {
		return nil
	}
	member := c.firstAnswer(ctx, onThisMachine(ctx, memberAddresses(contact)), func(s *remote.Self) bool { return areFellows(contact, s) })
	if member == nil {
		return nil
	}
	return []string{member.Address}
}

// memberAddresses returns the addresses at which the members of a server's cluster may serve clients. A member's row
// does not have its TLS port, so they include the port at which that server has answered.
func memberAddresses(contact *remote.Self) (addresses []string) {
	_, port, _ := net.SplitHostPort(contact.Address) // valid, because the server has answered there
	for _, m := range contact.Ensemble() {
		// The loopback address of a cluster elsewhere does not mean this machine.
		if loopback.Is(m.Host) || m.Addresses()[0].Anywhere() {
			continue
		}
		addresses = append(addresses, net.JoinHostPort(m.Host, port))
		for _, address := range []string{m.ClientAddress(), memberlist.SecureAddress(&m)} {
			if address != "" {
				addresses = append(addresses, address)
			}
		}
	}
	return addresses
}

// areFellows reports whether two servers are known to be members of one cluster.
func areFellows(a, b *remote.Self) bool {
	return b.Member && a.Cluster != "" && a.Cluster == b.Cluster && a.SameCluster(b)
}

// firstAnswer asks the servers at once, and returns the first answer that is wanted, or nil.
func (c *Cluster) firstAnswer(ctx context.Context, servers []string, wanted func(*remote.Self) bool) *remote.Self {
	answers := make(chan *remote.Self, len(servers))
	for _, server := range servers {
		go func() {
			self, err := remote.Asker{Dial: c.Dialer, Timeout: wordTimeout}.Self(ctx, server)
			if err != nil || !wanted(self) {
				self = nil
			}
			answers <- self
		}()
	}
	for range servers {
		if self := <-answers; self != nil {
			return self
		}
	}
	return nil
}

// LocalFirst returns the servers in the order in which to try a request that needs admin rights. The first is this
// machine's server, if it belongs to their cluster.
func (c *Cluster) LocalFirst(ctx context.Context, servers []string) []string {
	servers = resolver.Targets(ctx, servers)
	local := c.At(servers).localServers(ctx)
	return append(local, without(servers, local)...)
}

func without(servers, others []string) []string {
	return slices.DeleteFunc(slices.Clone(servers), func(s string) bool { return slices.Contains(others, s) })
}

// HasInstalledServer reports whether the server that InstalledSettings describes belongs to the cluster.
func (c *Cluster) HasInstalledServer(ctx context.Context) bool {
	if c.autodetected {
		return c.table != nil
	}
	own, isInstalled := readOwnServer(InstalledSettings)
	return isInstalled && c.includes(ctx, own)
}

func (c *Cluster) includes(ctx context.Context, own ownServer) bool {
	servers := resolver.Targets(ctx, c.Servers)
	if own.isNamedBy(servers) {
		return true
	}
	contact := c.firstAnswer(ctx, servers, func(*remote.Self) bool { return true })
	installed := c.At([]string{own.address})
	if own.tls == nil {
		installed.Dialer = nil
	}
	return contact != nil && installed.firstAnswer(ctx, installed.Servers, func(s *remote.Self) bool { return areFellows(contact, s) }) != nil
}

// isNamedBy reports whether one of the addresses is that of the server, or of another row of its node table.
func (s *ownServer) isNamedBy(servers []string) bool {
	return slices.Contains(servers, s.address) ||
		slices.ContainsFunc(s.table.Rows, func(row config.Row) bool { return slices.Contains(servers, row.ClientAddress()) })
}
