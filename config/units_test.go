package config

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSettingsTakeUnits(t *testing.T) {
	load := func(text string) (*Config, error) {
		file := filepath.Join(t.TempDir(), "settings.toml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		return LoadStaged(file, nil, func(*Config) {})
	}
	c, err := load("tree_bytes_max = \"2GB\"\nsegment_bytes = \"16 MiB\"\nreap_interval = \"1d\"\nthrottle.large_threshold = \"1k\"\n")
	require.NoError(t, err)
	require.EqualValues(t, 2e9, c.TreeBytesMax)
	require.EqualValues(t, 16<<20, c.SegmentBytes)
	require.EqualValues(t, 1024, c.Throttle.LargeThreshold)
	require.Equal(t, 24*time.Hour, c.ReapInterval)
	for text, want := range map[string]string{
		`tree_bytes_max = "2 apples"`: "not a size",
		`segment_bytes = "1kB"`:       "out of range",
		`snapshot_count = "1k"`:       "not a whole number",
	} {
		_, err := load(text)
		require.ErrorContains(t, err, want)
	}
}
