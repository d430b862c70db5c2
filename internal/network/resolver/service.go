package resolver

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// servicePrefix begins an address whose servers are the targets of a name's SRV records, as in ZooKeeper 3.10.
const servicePrefix = "dns-srv://"

// ServiceName returns the name in an address of the form dns-srv://NAME.
func ServiceName(address string) (name string, ok bool) {
	return strings.CutPrefix(address, servicePrefix)
}

// LookupService returns the targets of a name's SRV records as HOST:PORT, in sorted order. Like ZooKeeper, it ignores their
// priorities and weights. The result is not cached.
func LookupService(ctx context.Context, name string) (addresses []string, _ error) {
	_, records, err := net.DefaultResolver.LookupSRV(ctx, "", "", name)
	for _, record := range records {
		if host := strings.TrimSuffix(record.Target, "."); host != "" && record.Port != 0 {
			addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(int(record.Port))))
		}
	}
	switch {
	case len(addresses) > 0: // an error is then about other, malformed records
		return slices.Compact(slices.Sorted(slices.Values(addresses))), nil
	case err == nil:
		err = &net.DNSError{Err: "they name no server", Name: name, IsNotFound: true}
	}
	return nil, &ServiceError{name, err}
}

// ServiceError is a failure of LookupService. It wraps a *net.DNSError.
type ServiceError struct {
	name  string
	cause error
}

func (e *ServiceError) Error() string {
	return fmt.Sprintf("cannot find the servers in the SRV records of %s: %v", e.name, e.cause)
}

func (e *ServiceError) Unwrap() error { return e.cause }

// Targets replaces each dns-srv://NAME with the targets of its records, which are cached like a host's addresses. A name that has never had
// records stays, and Dial then says why.
func Targets(ctx context.Context, addresses []string) (all []string) {
	for _, address := range addresses {
		name, isService := ServiceName(address)
		if !isService {
			all = append(all, address)
		} else if targets, err := defaultResolver.services.get(ctx, name, refreshWaitMax); err == nil {
			all = append(all, slices.DeleteFunc(slices.Clone(targets), func(t string) bool { return slices.Contains(addresses, t) })...)
		} else {
			all = append(all, address)
		}
	}
	return all
}
