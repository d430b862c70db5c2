package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
)

// familyLookup looks up a host's addresses in one family: the network is "ip4" or "ip6".
type familyLookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

func lookUpFamily(ctx context.Context, network, host string) ([]netip.Addr, error) {
	// Without StrictErrors, "not found" in one search domain would hide a failure in another.
	strict := net.Resolver{StrictErrors: true, PreferGo: net.DefaultResolver.PreferGo, Dial: net.DefaultResolver.Dial}
	found, err := strict.LookupNetIP(ctx, network, host)
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, err
}

// complete handles a DNS result that lacks an address family (IPv4 or IPv6) which the host had before. Go reports no
// error if the lookup fails for only one family, so this method looks that family up again. It keeps the known
// addresses unless DNS says that they no longer exist. A family that the host never had causes no second lookup.
func (lookUp familyLookup) complete(ctx context.Context, host string, found, known []netip.Addr) (all []netip.Addr, failure error) {
	all = found
	for _, network := range []string{"ip4", "ip6"} {
		earlier := inFamily(known, network)
		if len(earlier) == 0 || len(inFamily(found, network)) > 0 {
			continue
		}
		again, err := lookUp(ctx, network, host)
		if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && !dnsErr.IsNotFound {
			again = earlier
			failure = err
		}
		all = append(all, again...)
	}
	return all, failure
}

func inFamily(addresses []netip.Addr, network string) []netip.Addr {
	isOther := func(a netip.Addr) bool { return a.Is4() != (network == "ip4") }
	return slices.DeleteFunc(slices.Clone(addresses), isOther)
}
