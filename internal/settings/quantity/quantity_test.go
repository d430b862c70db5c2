package quantity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "1.5s": 1500 * time.Millisecond, "0d": 0, "7d": 7 * day, "010d": 10 * day, "1.5d": 36 * time.Hour, ".5d": day / 2,
		"1d12h30m": 36*time.Hour + 30*time.Minute, "-1d1h": -25 * time.Hour, "+2d": 2 * day, "106751d": 106751 * day,
	} {
		got, err := ParseDuration(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "d", "7", "1d2", "1d1d", "1d-1h", "1day", "1 d", "1e3d", "106752d", "106751d24h", "99999999999999999999d"} {
		_, err := ParseDuration(text)
		require.Error(t, err, text)
	}
}

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "-1": -1, "1000": 1000, "0x10": 16, "12B": 12, "1kB": 1000, "1KB": 1000, "2GB": 2e9, "2gb": 2e9, "1.1MB": 1_100_000,
		"1.5 MiB": 3 << 19, "512Mi": 512 << 20, "2g": 2 << 30, "010k": 10 << 10, "1TiB": 1 << 40,
	} {
		got, err := ParseSize(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "MB", "1.5", "0.5B", "1,5GB", "-1MB", "1XB", "1Mbit", "0x", "9000000TiB", "9223372036854775808"} {
		_, err := ParseSize(text)
		require.Error(t, err, text)
	}
}
