package server

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// TestJoinedServerStartsAgain: it needs only one copy of its table, and asks no other server, also at a reload.
func TestJoinedServerStartsAgain(t *testing.T) {
	f := Flags{Join: "unused", ID: 2, Priority: 7, Data: filepath.Join(t.TempDir(), "data")}
	require.NoError(t, joinedTable.write(f.Data, []byte("2 127.0.0.1 4 5 6\n1 127.0.0.1 1 2 3\n")))
	for _, lost := range []string{f.Data, joinedTable.pathNextToDataDir(f.Data)} {
		require.NoError(t, os.RemoveAll(lost))
		if _, err := os.Stat(joinedTable.find(f.Data)); err != nil {
			t.Fatalf("without %s: %v", lost, err)
		}
		p, err := Resolve(f)
		if err != nil || p.Config.ID != 2 || p.nodeOptions(zerolog.Nop()).Priority != 7 {
			t.Fatalf("without %s: %+v, %v", lost, p, err)
		}
		joinedTable.copyInside(f.Data)
		var log bytes.Buffer
		newReloader(p, zerolog.New(&log)).reload()
		if !strings.Contains(log.String(), "settings reloaded") || strings.Contains(log.String(), "restart") || strings.Count(log.String(), `"level"`) != 1 {
			t.Errorf("a reload logs %s", &log)
		}
	}
}

func TestJoinedServerSaysThatItIgnoresAnotherAddress(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	require.NoError(t, joinedTable.write(data, []byte("2 127.0.0.1 4 5 6\n1 127.0.0.1 1 2 3\n")))
	for _, c := range []struct {
		host     string
		ports    []int
		warnings int
	}{
		{"127.0.0.1", []int{4, 5, 6}, 0},
		{"", []int{0, 0, 6}, 0},
		{"127.0.0.2", nil, 1},
		{"", []int{4, 5, 7}, 1},
	} {
		p, err := Resolve(Flags{Join: "unused", Data: data, Host: c.host, Ports: c.ports})
		if err != nil || len(p.Warnings) != c.warnings {
			t.Errorf("--host %q --ports %v: got the warnings %v: %v", c.host, c.ports, p.Warnings, err)
		}
	}
}

// TestResolveDoesNotJoin: a reload or a check may resolve the flags of a new server. Without Find, joining would panic.
func TestResolveDoesNotJoin(t *testing.T) {
	dir := t.TempDir()
	p, err := Resolve(Flags{Join: "unused", Data: filepath.Join(dir, "data")})
	if made, _ := os.ReadDir(dir); err != nil || p.Table != nil || len(made) > 0 {
		t.Errorf("got the table %v and the files %v: %v", p.Table, made, err)
	}
}
