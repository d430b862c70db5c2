package resources

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpaceIsCountedInFragments(t *testing.T) {
	free, size := spaceOf(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 1024, Bavail: 256})
	require.EqualValues(t, 1<<20, free)
	require.EqualValues(t, 4<<20, size)
}

func TestSpaceIsCountedInBlocksWithoutAFragmentSize(t *testing.T) {
	free, size := spaceOf(&syscall.Statfs_t{Bsize: 4096, Blocks: 1024, Bavail: 256})
	require.EqualValues(t, 1<<20, free)
	require.EqualValues(t, 4<<20, size)
}
