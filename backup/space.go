package backup

import (
	"context"
	"fmt"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// These constants estimate the disk space that a backup's follower needs: a multiple of the tree's size, plus a fixed
// amount for log files. For a single backup, the follower may receive the tree up to three times, and may take three
// snapshots of its own. For a continuous backup, it keeps as many files as a server does. Log files are preallocated.
const (
	singleTrees        = 6
	singleLogBytes     = 200e6
	continuousTrees    = 12
	continuousLogBytes = 400e6
)

// snapshotBytes estimates the size of a snapshot before compression.
func snapshotBytes(znodes int, dataBytes int64) int64 {
	const znodeBytes = 100
	return int64(znodes)*znodeBytes + dataBytes
}

// explainSpace replaces the error of a full disk by one that says how much space the backup needs.
func (m *maker) explainSpace(ctx context.Context, err error) error {
	if !vfs.IsDiskFull(err) {
		return err
	}
	dir := m.Folder.dir
	free, _ := resources.DiskSpace(dir)
	return fmt.Errorf("no space left for the backup in %s: it needs up to %s there, and the disk has %s free; "+
		"enlarge the disk or its quota, or remove other files from it", dir, m.spaceNeeded(ctx), wording.ByteText(free))
}

func (m *maker) spaceNeeded(ctx context.Context) string {
	if m.dataDir != "" {
		return wording.ByteText(m.treeBytes)
	}
	var trees, logBytes int64 = 1, segmentBytes
	switch {
	case m.keepsFiles && m.continuous:
		trees, logBytes = continuousTrees, continuousLogBytes
	case m.keepsFiles:
		trees, logBytes = singleTrees, singleLogBytes
	}
	for _, address := range m.members {
		s := m.cluster.Asker.Server(ctx, address)
		if s.Self != nil && s.Self.Serving && s.Self.Figures != nil {
			return wording.ByteText(trees*snapshotBytes(s.Znodes, s.Self.Figures.DataBytes) + logBytes)
		}
	}
	if trees == 1 {
		return "the size of the tree plus " + wording.ByteText(logBytes)
	}
	return fmt.Sprintf("%d times the size of the tree plus %s", trees, wording.ByteText(logBytes))
}

// ExplainRestoreSpace adds to the error of a full disk how much space a restore into the server's data directory needs.
// The state is zero if the source is unreadable.
func ExplainRestoreSpace(err error, c *config.Config, state Loaded) error {
	// The restore first keeps the tree in a temporary log, whose segments it cannot fill completely. It then replaces
	// that log by a snapshot and two segments.
	const temporarySegmentsBytes = 32 << 20
	needed := max(2*c.SegmentBytes, temporarySegmentsBytes)
	size := "the size of the tree plus " + wording.ByteText(needed)
	if state.State != nil {
		size = wording.ByteText(needed + state.Tree.Bytes() + state.Tree.Bytes()/8)
	}
	free, _ := resources.DiskSpace(c.Data)
	// Only the cause's text is kept, because the general explanation of a full disk would replace this one.
	return fmt.Errorf("the disk is full: the restore needs about %s in %s, which has %s free; "+
		"enlarge the disk, or move a folder saved-NAME to another one, and run the command again\n%s",
		size, c.Data, wording.ByteText(free), err.Error())
}
