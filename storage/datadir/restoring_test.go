package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestMarkBesideDataDoesNotThreatenAnEmptyTree(t *testing.T) {
	for boots, advice := range []string{"you want an empty tree", "To continue with that data, delete the folder"} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, metaFileName), encodeSlot(1, Meta{Boots: uint64(boots)}), 0o600))
		require.NoError(t, os.Mkdir(filepath.Join(dir, RestoringDir), 0o700))
		require.ErrorContains(t, CheckNoUnfinishedRestore(vfs.OS{}, dir), advice)
	}
}
