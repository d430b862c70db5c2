package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
)

// familyLookup asks the name service for the addresses of one network: ip4 or ip6.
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

// complete deals with an answer that lacks a family of addresses which the host had before. Go reports no error if only one family
// fails, so it asks again for that one. The known addresses stay, unless the name service says that they are gone. A family that the
// host has never had costs no second question.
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
