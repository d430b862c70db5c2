package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/wire"
)

// reachTimeout is how long promptAnswers waits for the members. It is short, because a change often concerns a
// member that is unresponsive.
const reachTimeout = time.Second

// promptAnswers returns the status of those members that reply promptly.
func (ms *Membership) promptAnswers(ctx context.Context, contact *Self, members []wire.EnsembleServer) []*Self {
	var advertised []string
	for _, m := range members {
		advertised = append(advertised, ms.Asker.addressOf(&m))
	}
	resolver.Await(ctx, advertised...) // slow DNS must not use up the timeout
	ctx, cancel := context.WithTimeout(ctx, min(reachTimeout, ms.Timeout/4))
	defer cancel()
	return ms.Asker.Members(ctx, contact, members, ms.Servers...)
}

// reachable returns the addresses of those members that reply promptly. If none does, it returns the address of the
// server in the argument 'contact'.
func (ms *Membership) reachable(ctx context.Context, contact *Self, members []wire.EnsembleServer) (addresses []string) {
	for _, answer := range ms.promptAnswers(ctx, contact, members) {
		addresses = append(addresses, answer.Address)
	}
	if len(addresses) == 0 {
		return []string{contact.Address}
	}
	return addresses
}

// quorumTimeout is how long servers may take to find a newly elected leader. Until then the leader counts
// them as down.
const quorumTimeout = 5 * time.Second

// reconfigure sends the change to the given members. The argument 'contact' is a server of their cluster that has
// already replied. Behind NAT, a connection to a member's advertised address does not get operator rights. So if the
// change is refused for lack of rights, reconfigure tries again at an address that the user gave, provided that a
// member on this machine answers there.
func (ms *Membership) reconfigure(ctx context.Context, contact *Self, ensemble []wire.EnsembleServer,
	change client.Reconfig, done func([]wire.EnsembleServer) bool) (string, error) {
	text, err := ms.reconfigureAt(ctx, ms.reachable(ctx, contact, ensemble), change, done)
	if !errors.Is(err, client.ErrNoAuth) {
		return text, err
	}
	for _, address := range ms.Servers {
		if !resolver.IsHere(ctx, address) {
			continue
		}
		self, askErr := ms.Asker.Self(ctx, address)
		if askErr == nil && self.Member && self.Cluster == contact.Cluster && contact.SameCluster(self) {
			return ms.reconfigureAt(ctx, []string{address}, change, done)
		}
	}
	return "", err
}

// reconfigureAt sends the change until it is committed or refused. If the connection is lost, for example because the
// leader changed, the result is unknown. reconfigureAt then reads the configuration, and calls the function 'done' to
// find out whether it contains the change.
func (ms *Membership) reconfigureAt(ctx context.Context, servers []string, change client.Reconfig,
	done func([]wire.EnsembleServer) bool) (string, error) {
	zk, err := ms.Dial(ctx, servers)
	if err != nil {
		return "", err
	}
	defer Close(zk)
	deadline := time.Now().Add(quorumTimeout)
	for {
		text, _, err := zk.Reconfig(ctx, change)
		switch {
		case err == nil:
			return text, nil
		case errors.Is(err, client.ErrNoAuth):
			return "", NotOperator(err)
		case errors.Is(err, client.ErrNewConfigNoQuorum) && time.Now().Before(deadline):
		case errors.Is(err, client.ErrNewConfigNoQuorum):
			return "", fmt.Errorf("%w: more than half of the new voters must be running and up to date; start them, or change fewer at a time", err)
		case errors.Is(err, client.ErrReconfigInProgress), errors.Is(err, client.ErrConnectionLoss),
			errors.Is(err, client.ErrSessionExpired):
		default:
			return "", err
		}
		data, _, err := zk.Get(ctx, "/zookeeper/config")
		if current, e := wire.ParseEnsemble(string(data)); err == nil && e == nil && done(current) {
			return string(data), nil
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("the change is not committed yet; check with 'zabkeeper node list': %w", ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}
