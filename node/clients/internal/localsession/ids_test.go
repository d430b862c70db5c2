package localsession

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestRunsHaveTheirOwnIDs(t *testing.T) {
	seen := map[uint64]bool{}
	for _, server := range []int{1, 2, 1023} {
		for dir := range 2 {
			for boot := range 3 {
				runIDs := IDBase(zxid.ServerID(server), [16]byte{byte(dir)}, uint64(boot))
				if seen[runIDs] || !tree.IsLocalSession(runIDs) || runIDs&idReadOnly != 0 || runIDs&(1<<idCounterBits-1) != 0 {
					t.Errorf("server %d, directory %d, boot %d: %x", server, dir, boot, runIDs)
				}
				seen[runIDs] = true
			}
		}
	}
}
