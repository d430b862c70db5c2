package operate

import (
	"context"
	"fmt"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// checkCapacity refuses a tree that is too large for a server, before the restore deletes anything. Servers accept a copy of any size, and
// would run out of memory. Those that do not answer, or do not tell their limit, are not checked.
func checkCapacity(ctx context.Context, target *cluster.Cluster, treeBytes int64) error {
	for _, self := range askMembers(ctx, target) {
		limit := self.TreeBytesMax
		if limit > 0 && treeBytes > limit+limit/4 { // with its reserves, a full tree is somewhat above its limit
			return fmt.Errorf("the backup's tree takes %s of memory, but that of %s may take only %s; nothing was changed; "+
				"give the servers more memory, or raise tree_bytes_max", console.ByteText(treeBytes), self.Name(), console.ByteText(limit))
		}
	}
	return nil
}

// askMembers returns the answer of the first server that gives one, and those of the other members.
func askMembers(ctx context.Context, target *cluster.Cluster) (answers []*remote.Self) {
	for _, address := range target.Servers {
		first, err := target.Asker().Self(ctx, address)
		if err != nil {
			continue
		}
		answers = append(answers, first)
		for _, member := range first.Ensemble() {
			if member.Number == first.Number || member.ClientAddress() == "" {
				continue
			}
			if self, err := target.Asker().Self(ctx, member.ClientAddress()); err == nil && self.Cluster == first.Cluster {
				answers = append(answers, self)
			}
		}
		break
	}
	return answers
}
