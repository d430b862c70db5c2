package serve

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

// TestJoinedServerStartsAgain: it needs only one copy of its table, and asks no other server, also at a reload.
func TestJoinedServerStartsAgain(t *testing.T) {
	f := Flags{Join: "unused", id: 2, data: filepath.Join(t.TempDir(), "data")}
	if err := joinedTable.write(f.data, []byte("2 127.0.0.1 4 5 6\n1 127.0.0.1 1 2 3\n")); err != nil {
		t.Fatal(err)
	}
	for _, lost := range []string{f.data, joinedTable.beside(f.data)} {
		if err := os.RemoveAll(lost); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(joinedTable.find(f.data)); err != nil {
			t.Fatalf("without %s: %v", lost, err)
		}
		c, _, _, err := settings(t.Context(), f)
		if err != nil || c.ID != 2 {
			t.Fatalf("without %s: %+v, %v", lost, c, err)
		}
		var log bytes.Buffer
		(&reloader{flags: f, settings: c, log: zerolog.New(&log)}).reload(t.Context())
		if !strings.Contains(log.String(), "settings reloaded") || strings.Contains(log.String(), "restart") {
			t.Errorf("a reload logs %s", &log)
		}
	}
}
