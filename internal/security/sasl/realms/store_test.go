package realms

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoFileIsEmpty(t *testing.T) {
	for mode, name := range map[Mode]string{Mapped: mappedFile, Unmapped: unmappedFile} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		check := func() {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			require.NotEmpty(t, text)
			require.Equal(t, mode, Stored(dir))
		}
		require.NoError(t, Store(dir, mode))
		check()
		require.NoError(t, os.Truncate(file, 0)) // as 0.10.0 wrote it
		FillEmptyFiles(dir)
		check()
	}
}
