package diskspace

import "sync/atomic"

// TreeLimit is the size of the largest tree that the disks of a quorum can carry, as far as this server knows. The zero value is
// no limit.
type TreeLimit struct {
	bytes          atomic.Int64
	filledByOthers atomic.Bool
}

// Set stores the limit; 0 for none.
func (l *TreeLimit) Set(bytes int64) { l.bytes.Store(bytes) }

// SetFilledByOthers stores whether other files, and not the tree, fill this server's disk.
func (l *TreeLimit) SetFilledByOthers(filled bool) { l.filledByOthers.Store(filled) }

// IsFilledByOthers reports whether other files are the reason for a low limit, so that no subtree is to blame.
func (l *TreeLimit) IsFilledByOthers() bool { return l.filledByOthers.Load() }

// Bytes returns the limit; 0 for none.
func (l *TreeLimit) Bytes() int64 { return l.bytes.Load() }

// IsLikelyCauseOfRefusal reports whether the leader has refused growth because of the disks, and not because of its memory. The refusal
// itself does not say, because older servers know only one reason. The last argument is this server's limit for the memory
// of the tree; 0 for none.
func (l *TreeLimit) IsLikelyCauseOfRefusal(treeBytes, memoryLimit int64) bool {
	limit := l.Bytes()
	return limit > 0 && (memoryLimit == 0 || limit < memoryLimit) && treeBytes >= limit/2
}

// Full is the result of UsedFraction for a tree that has reached the limit.
const Full = 1 << 16

// UsedFraction returns how much of the limit a tree takes, in units of 1/Full; 0 if there is no limit.
func (l *TreeLimit) UsedFraction(treeBytes int64) int64 {
	limit := l.Bytes()
	if limit == 0 {
		return 0
	}
	return treeBytes * Full / limit
}
