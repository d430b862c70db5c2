package upgrades_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestLinkKeepsAnEarlierReading checks that an upgraded server reads its settings as before. These releases did not run
// zkEnv.sh, so an option in it must not change their servers by surprise.
func TestLinkKeepsAnEarlierReading(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "bash")
	for _, version := range []string{"0.4.0", "0.5.0"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			upgradeLink(t, version)
		})
	}
}

func upgradeLink(t *testing.T, version string) {
	cluster := processes.Empty(t)
	s := cluster.Add(1, processes.Loopback(t, 1)[0])
	cluster.WriteZooCfg(s, fmt.Sprintf("dataDir=%s\nclientPort=%d\nclientPortAddress=%s\n", s.Data, s.Ports[2], s.Host))
	bin := filepath.Join(s.Dir, "bin")
	zkEnv := []byte("JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=ruok,srvr\n")
	require.NoError(t, errors.Join(os.Mkdir(bin, 0o755), os.WriteFile(filepath.Join(bin, "zkEnv.sh"), zkEnv, 0o644)))
	s.Args = []string{filepath.Join(bin, "zkServer.sh"), "--config", s.Dir, "start-foreground"}
	processes.Must(t, "ln", "-s", releases.Program(t, version), s.Args[0])
	cluster.StartAll()
	processes.Must(t, processes.Binary, "create", "--server", s.Client, "/app")
	processes.Must(t, "ln", "-sf", processes.Binary, s.Args[0])

	restart := func(kept bool) {
		t.Helper()
		cluster.Restart(s)
		processes.Must(t, processes.Binary, "get", "--server", s.Client, "/app")
		status, _ := processes.Run("status", "--server", s.Client) // a warning may make it fail
		warns := strings.Contains(strings.Join(strings.Fields(status), " "), "reads Java's options as version "+version[:3])
		if obeys := s.Word("ruok") == "imok"; warns != kept || obeys == kept {
			t.Fatalf("want the earlier reading: %t; the server obeys zkEnv.sh: %t; its status:\n%s", kept, obeys, status)
		}
	}
	restart(true)
	restart(true) // the data directory no longer names the earlier version
	require.NoError(t, os.Remove(filepath.Join(s.Data, server.ReadingFile)))
	restart(false)
}
