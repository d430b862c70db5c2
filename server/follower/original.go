package follower

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/wire"
)

// isAddressOfSourceCluster reports whether the contact's cluster runs on a copy of another cluster's data, and address is a server port
// of that original cluster. The cluster ID cannot show this, because a copy has the same ID as its original.
func isAddressOfSourceCluster(contact *remote.Self, address string) bool {
	has := func(m wire.EnsembleServer) bool {
		return m.ElectionAddress() == address || m.QuorumAddress() == address
	}
	return slices.ContainsFunc(contact.ServerStatus.Ensemble(), has) && !slices.ContainsFunc(contact.Ensemble(), has)
}

// dialerAvoidingSourceCluster returns a dialer that refuses the server ports of the original cluster (see
// isAddressOfSourceCluster). A Follower finds those ports in the copied data. The given dialer may be nil.
func dialerAvoidingSourceCluster(contact *remote.Self, dial client.Dialer) client.Dialer {
	if dial == nil {
		dial = resolver.Dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if isAddressOfSourceCluster(contact, address) {
			return nil, fmt.Errorf("%s is not in the node table of %s", address, contact.Address)
		}
		return dial(ctx, network, address)
	}
}
