package compatibility

import (
	"fmt"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// row checks one feature that clients or operators can see against a server.
type row struct {
	name string
	// zooKeeperLacks says what the newest ZooKeeper does not do, or does wrong. Such a row is checked
	// against zabkeeper alone.
	zooKeeperLacks string
	check          func(t *testing.T, s *Server)
}

// run checks the row against these servers.
func (r row) run(t *testing.T, servers ...*Server) {
	for _, s := range servers {
		if r.zooKeeperLacks == "" || s.Name != ZooKeeper {
			t.Run(s.Name, func(t *testing.T) { r.check(t, s) })
		}
	}
}

// kinds returns the kinds of servers that are installed.
func kinds() []string {
	if _, err := exec.LookPath("mvn"); err == nil && ZooKeeperInstalled() {
		return []string{Zabkeeper, ZooKeeper}
	}
	return []string{Zabkeeper}
}

// TestConformance checks every row against zabkeeper, against three zabkeeper servers where each new
// connection goes to the next one, and against ZooKeeper if it is installed.
func TestConformance(t *testing.T) {
	var servers []*Server
	for _, kind := range kinds() {
		s := New(t, kind, Configuration{})
		checkEmptyServer(t, s)
		servers = append(servers, s)
	}
	ensemble := NewEnsemble(t, Zabkeeper, Configuration{})
	rows := slices.Concat(connectionRows, sessionRows, memberRows, nodeRows, statRows, sequenceRows, watchRows,
		watchListRows, multiRows, aclRows, quotaRows, wordRows, monitoringRows)
	seen := map[string]bool{}
	for _, r := range rows {
		if seen[r.name] {
			t.Errorf("two rows are named %s", r.name)
		}
		seen[r.name] = true
	}
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			r.run(t, append(slices.Clone(servers), Several(ensemble))...)
		})
	}
}

func checkEmptyServer(t *testing.T, s *Server) {
	t.Run("the Stats of a new tree/"+s.Name, func(t *testing.T) {
		u := connect(t, s)
		equal(t, "root", u.stat("/"), wire.Stat{Cversion: -1, NumChildren: 1})
		equal(t, "/zookeeper", u.stat("/zookeeper"), wire.Stat{Cversion: -2, NumChildren: 2})
		equal(t, "/zookeeper/quota", u.stat("/zookeeper/quota"), wire.Stat{})
		config, want := u.stat("/zookeeper/config"), wire.Stat{Aversion: -1}
		if config.Pzxid != 0 { // zabkeeper has an unlisted child there
			want.Cversion, want.Pzxid = config.Cversion, config.Pzxid
		}
		equal(t, "/zookeeper/config", config, want)
		equal(t, "system nodes", u.children("/zookeeper"), []string{"config", "quota"})
	})
}

var rowRoots atomic.Int32

// createRowRoot creates a node for a row, which works below it. The path is short, because some rows fill a request with paths.
func createRowRoot(t *testing.T, u *user) string {
	t.Helper()
	return u.mustCreate(fmt.Sprintf("/row-%09d", rowRoots.Add(1)), "", 0)
}
