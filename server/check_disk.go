package server

import (
	"cmp"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/preflight"
	"github.com/zabkeeper/zabkeeper/internal/system/disklimit"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/tree"
)

// diskWarnings compares ZooKeeper's tree with what the disk can carry beside ZooKeeper's own files.
func (p *Plan) diskWarnings(size preflight.TreeSize) config.Problems {
	folders, _ := directoriesOf(p.Config).Folders() // the caller has read them
	demands := preflight.Demands{TreeSize: size, OldFiles: preflight.MeasureOldFiles(folders...)}
	return problemsOf(demands.Warnings(0, diagnosis.Limits{Disk: p.predictTreeSizeLimit()}))
}

// logDiskWarnings is for a single server that has just written its first snapshot, and may have had no dry run.
func (p *Plan) logDiskWarnings(t *tree.Tree, log zerolog.Logger) {
	size := preflight.TreeSize{
		TreeBytes:     t.Bytes(),
		SnapshotBytes: resources.FolderBytes(filepath.Join(p.Config.Data, "snap")),
	}
	for _, warning := range p.diskWarnings(size) {
		log.Warn().Str("code", string(diagnosis.DiskLimitNear)).Msg(warning.String())
	}
}

// predictTreeSizeLimit returns the limit that this server's disk will set, for a tree that does not compress.
func (p *Plan) predictTreeSizeLimit() (limits diagnosis.DiskLimits) {
	c := p.Config
	device := resources.Device(c.Data)
	free, size := resources.DiskSpace(c.Data)
	if c.TreeBytesMax != 0 || device == 0 || free == 0 {
		return limits
	}
	usable := min(free, disklimit.FreeBytesMax) + resources.FolderBytes(filepath.Join(c.Data, "snap"))
	hasLog := resources.Device(cmp.Or(c.DataLogDir, c.Data)) == device
	if hasLog {
		usable += resources.FolderBytes(filepath.Join(c.Data, "log"))
	}
	limits.Disk = disklimit.Disk{Size: size, Usable: usable}
	limits.TreeBytesMax = limits.SnapshotBytesMax(c.SegmentBytes, hasLog)
	return limits
}
