package migration

import (
	"context"
	"slices"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/preflight"
)

// Limits holds the status of each server that receives an import, including the server's limits.
type Limits []*diagnosis.Self

// AskLimits asks these servers, and the other members of their cluster.
func AskLimits(ctx context.Context, asker remote.Asker, servers []string) (limits Limits) {
	var named []diagnosis.Server
	for _, address := range servers {
		named = append(named, diagnosis.Server{Address: address})
	}
	for _, s := range asker.WithOthers(ctx, asker.Servers(ctx, named)) {
		if s.Self != nil && !s.Foreign {
			limits = append(limits, s.Self)
		}
	}
	return limits
}

// Warnings returns a warning for each demand of the imported tree that one of the servers cannot meet.
func (l Limits) Warnings(demands preflight.Demands) (all []string) {
	for _, self := range l {
		for _, w := range demands.Warnings(self.TreeBytesMax, self.Limits) {
			problem := config.Problem{Value: w.Path, What: w.What, Fix: w.Fix}
			if text := problem.String(); !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	return all
}

// HideAddresses reports whether one of these servers shows ZooKeeper's clients no addresses of its members. Curator then keeps
// the servers that it has.
func (l Limits) HideAddresses() bool {
	return slices.ContainsFunc(l, func(self *diagnosis.Self) bool { return self.HidesAddresses })
}
