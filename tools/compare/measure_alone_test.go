package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPurgeKeepsTheNewestSnapshots(t *testing.T) {
	dataDir := t.TempDir()
	dir := filepath.Join(dataDir, "version-2")
	require.NoError(t, os.Mkdir(dir, 0o755))
	for _, name := range []string{"log.1", "snapshot.0", "snapshot.f", "snapshot.1a", "snapshot.9f", "snapshot.100"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}

	require.NoError(t, purgeSnapshots(dataDir))

	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	var left []string
	for _, entry := range entries {
		left = append(left, entry.Name())
	}
	require.ElementsMatch(t, []string{"log.1", "snapshot.1a", "snapshot.9f", "snapshot.100"}, left)
}
