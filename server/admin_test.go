package server

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// TestLocalOnly: a site whose name leads to this machine gets nothing, even with a login.
func TestLocalOnly(t *testing.T) {
	h := guardAgainstDNSRebinding(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), zerolog.Nop(), "zk1.test:8080", ":8443")
	for host, want := range map[string]int{"localhost:8080": 200, "localhost": 200, "zk1.test:8080": 200, "zk1": 403, "127.0.0.1:8080": 200, "[::1]:8080": 200, "rebound.example:8080": 403, "rebound.example": 403, "": 403} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Host = host
		r.Header.Set("Authorization", "digest any:thing")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("host %q: status %d, want %d", host, w.Code, want)
		}
	}
}

// TestAddressOfTheWebPage: a flag comes before the settings, and these before the node table.
func TestAddressOfTheWebPage(t *testing.T) {
	dir := t.TempDir()
	nodes, settings := filepath.Join(dir, "nodes.txt"), filepath.Join(dir, "server.toml")
	for file, text := range map[string]string{nodes: "1 127.0.0.1 1 2 3 admin=8081\n", settings: "[admin]\naddress = \":8082\"\n"} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	for want, f := range map[string]Flags{
		"localhost:8081": {Nodes: nodes},
		":8082":          {Nodes: nodes, Settings: settings},
		":8083":          {Nodes: nodes, Settings: settings, Admin: ":8083"},
		"":               {},
	} {
		f.ID, f.Data = 1, dir
		p, err := Resolve(f)
		if err != nil || p.Config.Admin.Address != want {
			t.Errorf("%+v: got %v, want %s", f, err, want)
		}
	}
}

// TestAdminCommandsOnly: the web page shows the tree, so ZooKeeper's settings must not open it.
func TestAdminCommandsOnly(t *testing.T) {
	n, err := node.Open(node.Options{
		ID:            1,
		Members:       []engine.Member{{ID: 1, Voter: true}},
		DataDir:       "/data",
		FS:            vfs.NewMemory(),
		SegmentBytes:  1 << 20,
		ClientAddress: "127.0.0.1:0",
	})
	require.NoError(t, err)
	defer n.Close()
	for admin, page := range map[string]int{"": http.StatusNotFound, ":8080": http.StatusOK} {
		p := resolveWithAdmin(t, "", admin)
		port := &httpPort{}
		require.NoError(t, newProcess(p).serveAdmin(port, n))
		for path, want := range map[string]int{"/": page, "/api/subtree?path=/": page, "/commands/ruok": http.StatusOK} {
			w := httptest.NewRecorder()
			(*port.handler.Load()).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
			require.Equal(t, want, w.Code, "%s with --admin %q", path, admin)
		}
	}
}

func resolveWithAdmin(t *testing.T, lines, admin string) *Plan {
	t.Helper()
	dir := t.TempDir()
	zoocfg := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(zoocfg, []byte("dataDir="+filepath.ToSlash(dir)+"\nclientPort=2181\nadmin.enableServer=true\n"+lines), 0o600))
	p, err := Resolve(Flags{ZooCfg: zoocfg, Admin: admin})
	require.NoError(t, err)
	return p
}

func TestAskingForThePageKeepsHTTPS(t *testing.T) {
	const keys = "ssl.quorum.keyStore.location=zoo.cfg\n" // Resolve needs only a file that exists
	for _, c := range []struct{ line, admin, plain, secure string }{
		{"admin.forceHttps=true", "0.0.0.0:8080", "", "0.0.0.0:8080"},
		{"admin.portUnification=true", "0.0.0.0:8080", "0.0.0.0:8080", "0.0.0.0:8080"},
		{"admin.forceHttps=true", "localhost:8081", "localhost:8081", ":8080"},
	} {
		got := resolveWithAdmin(t, keys+c.line+"\n", c.admin).Config
		require.Equal(t, [2]string{c.plain, c.secure}, [2]string{got.Admin.Address, got.AdminTLS.Address}, c)
	}
}
