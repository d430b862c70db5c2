package server

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
	"github.com/zabkeeper/zabkeeper/wire"
)

var secondOfTwo = join.Assignment{
	Own:     config.Row{ID: 2, Host: "127.0.0.1", ElectionPort: 4, LeaderPort: 5, ClientPort: 6, Weight: 1},
	Members: []wire.EnsembleServer{{Number: 1, Host: "127.0.0.1", ElectionPort: 1, QuorumPort: 2, ClientPort: 3}},
}

// TestJoinedServerStartsAgain: it needs only one copy of its table, and asks no other server, also at a reload.
func TestJoinedServerStartsAgain(t *testing.T) {
	f := Flags{Join: "unused", ID: 2, Priority: 7, Data: filepath.Join(t.TempDir(), "data")}
	require.NoError(t, join.Files{Data: f.Data}.Store(secondOfTwo))
	for _, lost := range []string{f.Data, f.Data + ".nodes"} {
		require.NoError(t, os.RemoveAll(lost))
		p, err := Resolve(f)
		if err != nil || p.Config.ID != 2 || p.baseNodeOptions(zerolog.Nop()).Priority != 7 {
			t.Fatalf("without %s: %+v, %v", lost, p, err)
		}
		p.joinFiles().CopyTableIntoDataDir()
		var log bytes.Buffer
		newReloader(newProcess(p), zerolog.New(&log)).reload()
		if !strings.Contains(log.String(), "settings reloaded") || strings.Contains(log.String(), "restart") || strings.Count(log.String(), `"level"`) != 1 {
			t.Errorf("a reload logs %s", &log)
		}
	}
}

func TestJoinedServerSaysThatItIgnoresAnotherAddress(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	require.NoError(t, join.Files{Data: data}.Store(secondOfTwo))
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

// TestResolveDoesNotJoin: a reload or a check may resolve the flags of a new server.
func TestResolveDoesNotJoin(t *testing.T) {
	dir := t.TempDir()
	p, err := Resolve(Flags{Join: "unused", Data: filepath.Join(dir, "data")})
	if made, _ := os.ReadDir(dir); err != nil || p.Table != nil || len(made) > 0 {
		t.Errorf("got the table %v and the files %v: %v", p.Table, made, err)
	}
}
