package remote

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A removed server, and a new one that only its own node table lists, get no data before they are members. So 'node add' first
// makes them observers, on which no quorum depends.

func isUpToDate(self *Self) bool {
	return self.Leader != 0 && self.Phase == "broadcast" && self.Cluster != ""
}

// isRefused reports whether a server would wait for the data in vain.
func isRefused(self *Self) bool {
	code := refusal.Code(self.Refusal)
	return code == refusal.NotAMember || code == refusal.NotInTable
}

// catchUpAsObserver adds a refused server as an observer, and waits until it is up to date. The argument 'named' is a server of
// the cluster that the user has named, or nil.
func (ms *Membership) catchUpAsObserver(ctx context.Context, self, named *Self) (*Self, error) {
	line, err := memberLine(self)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", self.Address, err)
	}
	line.Observer = true
	contact := ms.memberFor(ctx, self, named)
	if contact == nil {
		return nil, fmt.Errorf("the server at %s gets no data until it is added; name a member of its cluster with --server", self.Address)
	}
	hasNumber := func(current []wire.EnsembleServer) bool {
		return slices.ContainsFunc(current, func(s wire.EnsembleServer) bool { return s.Number == line.Number })
	}
	if !hasNumber(contact.Ensemble()) { // otherwise it has been added in the meantime, and must keep its role
		change := client.Reconfig{Joining: []string{line.Line()}, IfConfig: client.AnyConfig}
		if _, err := ms.reconfigure(ctx, contact, contact.Ensemble(), change, hasNumber); err != nil {
			return nil, explainFormerAddresses(err, contact)
		}
		_, _ = fmt.Fprintf(ms.Progress, "server %d is an observer while it copies the data\n", ms.shown(self.Number))
	}
	return ms.awaitUpToDate(ctx, self.Address, self.Number, nil)
}

// memberFor returns a member of the cluster that a refused server is to be added to; nil if none answers. A server without data
// knows no members, so the user must name one.
func (ms *Membership) memberFor(ctx context.Context, self, named *Self) *Self {
	if named != nil {
		if self.Cluster != "" && self.Cluster != named.Cluster {
			return nil
		}
		return named
	}
	for _, other := range self.Ensemble() {
		if member, err := ms.Asker.Self(ctx, ms.Asker.addressOf(&other)); err == nil && member.Member && member.Cluster == self.Cluster {
			return member
		}
	}
	return nil
}
