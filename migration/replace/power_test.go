package replace

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// TestPowerCutKeepsAcknowledgedTransactions: ZooKeeper's leader counts a stand-in towards its quorum.
func TestPowerCutKeepsAcknowledgedTransactions(t *testing.T) {
	stopped := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	disk := copyToMemory(t, stopped)
	stopped.Disk.FS = disk
	f := newFollowerOf(t, stopped)
	check := func(fsys vfs.FS) (last int64, snapshot string) {
		directory, err := zkfiles.FindOn(fsys, f.Data, f.Logs)
		require.NoError(t, err)
		found, err := directory.Verify()
		require.NoError(t, err)
		return found.Zxid, found.Snapshot
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range 40 { // enough for several logs and snapshots
		f.write(1, allCommitted)
		_, newest := check(disk)
		for range 4 {
			last, snapshot := check(disk.CloneAfterPowerCut(random))
			require.EqualValues(t, f.last, last)
			require.Equal(t, newest, snapshot)
		}
	}
}
