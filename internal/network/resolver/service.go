package resolver

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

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
	case err != nil:
		return nil, fmt.Errorf("cannot find the servers in the SRV records of %s: %w", name, err)
	}
	return nil, fmt.Errorf("the SRV records of %s name no server", name)
}
