package members

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// rewindToBootstrap gives a stopped server of a new cluster the data directory that it had just
// before it learned of the first commit.
func (h *host) rewindToBootstrap(id zxid.ServerID) {
	h.t.Helper()
	options := disk.Options{
		FS:            vfs.OS{},
		Dir:           h.Data,
		Server:        id,
		SegmentBytes:  1 << 20,
		SnapshotsKept: 3,
	}
	before, _, _, _, err := disk.Open(options)
	require.NoError(h.t, err)
	options.Incarnation = before.Identity().Incarnation
	raw, err := before.ReadLog(0, 1<<20)
	require.NoError(h.t, err)
	records, err := record.DecodeAll(raw, nil)
	require.NoError(h.t, err)
	require.NoError(h.t, before.Close(true))
	require.NoError(h.t, os.RemoveAll(h.Data))

	after, _, _, _, err := disk.Open(options)
	require.NoError(h.t, err)
	first := records[0].Zxid
	_, err = after.Persist([]zab.PersistOp{
		{Kind: zab.PersistPromise, Epoch: first.Epoch(), To: id},
		{Kind: zab.PersistAppend, Records: records[:1], Zxid: first},
	}, func(*zab.PersistOp) {})
	require.NoError(h.t, err)
	require.NoError(h.t, after.Close(true))
}

// The two ways out are those of docs/troubleshooting.md.
func TestInterruptedBootstrap(t *testing.T) {
	t.Parallel()
	interrupted := func(t *testing.T) *trio {
		t.Helper()
		t.Parallel()
		c := newTrio(t)
		c.foundWithLists()
		founders := []*host{c.one, c.two, c.three}
		for _, h := range founders {
			h.Kill()
		}
		for i, h := range founders {
			h.rewindToBootstrap(zxid.ServerID(i + 1))
		}
		c.one.cluster.Start(c.one.Server)
		c.two.cluster.Start(c.two.Server)
		processes.Eventually(t, "status names the missing voter, and the way out", func() bool {
			const advice = "waiting for server 3; start it with the data directory that it had, because it may hold writes; " +
				"if a voter has lost its data for good, see docs/troubleshooting.md#there-is-no-leader"
			output, err := processes.Run("status", c.one.Client, c.two.Client)
			return strings.Contains(fmt.Sprint(output, err), advice)
		})
		return c
	}

	t.Run("the voter returns", func(t *testing.T) {
		c := interrupted(t)
		c.three.cluster.Start(c.three.Server)
		c.one.cluster.AwaitServing(c.one.Server, c.two.Server, c.three.Server)
	})

	t.Run("the voter is lost", func(t *testing.T) {
		c := interrupted(t)
		for _, h := range []*host{c.one, c.two} {
			h.Kill()
			require.NoError(t, os.Rename(h.Data, h.Data+".interrupted"))
		}
		c.three = c.spare
		c.foundWithLists()
		c.one.cluster.AwaitServing(c.one.Server, c.two.Server, c.three.Server)
	})
}
