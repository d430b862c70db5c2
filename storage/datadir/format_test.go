package datadir

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestFormats(t *testing.T) {
	for _, c := range []struct{ text, refusal string }{
		{"", ""}, {"damaged", ""}, {"format 1\nwritten by zabkeeper 0.1.0\n", ""}, {"format 2\nwritten by zabkeeper \n", ""},
		{"format 4\nwritten by zabkeeper 0.9.0\n", "start zabkeeper 0.9.0 or a later one"},
		{"format 12\nand more", "start that version or a later one"},
	} {
		m := vfs.NewMemory()
		d := mustOpen(t, m, dir)
		_, err := d.IncrementBootCount()
		require.NoError(t, errors.Join(err, d.Close(), vfs.WriteFile(m, dir+"/format", []byte(c.text))))
		before, err := vfs.ReadFile(m, dir+"/meta", 1<<20)
		require.NoError(t, err)
		o := options
		o.Program = "0.2.0"
		d, err = Open(m, dir, o)
		text, readErr := vfs.ReadFile(m, dir+"/format", 1<<10)
		require.NoError(t, readErr)
		if c.refusal == "" {
			require.NoError(t, err)
			require.NoError(t, d.Close())
			if got := string(text); got != "format 2\nwritten by zabkeeper 0.2.0\n" {
				t.Errorf("%q became %q", c.text, got)
			}
			continue
		}
		if !formats.IsUnknown(err) || !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%q: got %v, want a refusal with %q", c.text, err, c.refusal)
		}
		if after, err := vfs.ReadFile(m, dir+"/meta", 1<<20); err != nil || string(after) != string(before) || string(text) != c.text {
			t.Errorf("%q was refused, but the directory has changed: %v", c.text, err)
		}
	}
}

// TestUpgradeOnAFullDisk: the server starts, unless the directory would get another format without saying so.
func TestUpgradeOnAFullDisk(t *testing.T) {
	for text, starts := range map[string]bool{"": true, "format 2\nwritten by zabkeeper 0.1.0\n": true, "format 1\nwritten by zabkeeper 0.1.0\n": false} {
		m := vfs.NewMemory()
		require.NoError(t, mustOpen(t, m, dir).Close())
		require.NoError(t, m.Remove(dir+"/format"))
		if text != "" {
			require.NoError(t, vfs.WriteFile(m, dir+"/format", []byte(text)))
		}
		m.SetCapacity(m.UsedBytes())
		o := options
		o.Program = "0.2.0"
		d, err := Open(m, dir, o)
		if (err == nil) != starts || err != nil && !vfs.IsDiskFull(err) {
			t.Errorf("%q: got %v, want that it starts: %v", text, err, starts)
		}
		if err == nil {
			require.NoError(t, d.Close())
		}
	}
}
