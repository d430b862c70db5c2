package backup

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

const (
	// followingAgeMax is the greatest age of an archive's last proof (see Proof) at which the archive still counts as
	// running. It allows for clock skew.
	followingAgeMax = 4 * proofInterval
	// After a transaction, a running archive grows within one of these times, depending on where it is kept.
	growthTimeInDirectory = 5 * time.Second
	growthTimeInStore     = 15 * time.Second
	// growthChecks is how often an archive is listed in that time.
	growthChecks = 15
)

// openArchiveOf returns a continuous backup of a cluster that was current a moment ago, or nil.
func openArchiveOf(list []Kept, cluster string, now time.Time) *Kept {
	for _, k := range list {
		if k.continuous && !k.closed && k.cluster == cluster && now.Sub(k.Current) < followingAgeMax {
			return &k
		}
	}
	return nil
}

func hasRunningServer(dir string) bool { return vfs.OS{}.IsLocked(filepath.Join(dir, "lock")) }

// ArchivedCluster returns the id of the state's cluster if Read has taken the newest state of an archive that was still
// following that cluster a moment ago. Otherwise it returns "". The log of a running server counts as such an archive.
func (l *Loaded) ArchivedCluster() string {
	if l.ofRunningServer {
		return l.firstProof().cluster
	}
	if l.archive == nil {
		return ""
	}
	return l.archive.cluster
}

// ArchiveGrows waits a few seconds to see whether the archive behind ArchivedCluster is still being written. Only its
// growth distinguishes a running archive from a fresh copy of one, or from an archive whose command was killed. In a
// store, the archive grows in that time only if the cluster has a new transaction. If the archive cannot be listed,
// ArchiveGrows returns false.
func (l *Loaded) ArchiveGrows(ctx context.Context) bool {
	before := l.archive
	if before == nil {
		return l.ofRunningServer
	}
	folder, err := Open(strings.TrimSuffix(before.Address, "/"+before.name), func(string) {})
	if err != nil {
		return false
	}
	defer folder.Close() //nolint:errcheck // only lists
	timeout := growthTimeInDirectory
	if folder.bucket != nil {
		timeout = growthTimeInStore
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		now, err := folder.listOne(ctx, before.name)
		if err != nil {
			return false
		}
		if now.end > before.end || now.Current.After(before.Current) {
			return true
		}
		if !wait.For(timeout/growthChecks, ctx.Done()) {
			return false
		}
	}
}
