package installing

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestZooKeepersScripts calls the program by the names of ZooKeeper's scripts, with the arguments that other scripts use.
func TestZooKeepersScripts(t *testing.T) {
	dir := t.TempDir()
	address := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	_, port, _ := strings.Cut(address, ":")
	settings := "dataDir=" + dir + "/data\nclientPortAddress=127.0.0.1\nclientPort=" + port + "\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(settings), 0o600))
	for _, name := range []string{"zkServer.sh", "zkCli.sh"} {
		require.NoError(t, os.Symlink(processes.Binary, filepath.Join(dir, name)))
	}
	script := func(command string) (string, error) {
		return processes.Command("", dir+"/zkServer.sh", "--config", dir, command)
	}
	serves := func() {
		processes.Eventually(t, "the server serves", func() bool {
			out, err := script("status")
			return err == nil && strings.Contains(out, "Mode: standalone")
		})
	}
	defer script("stop") // it may have ended
	for _, command := range []string{"start", "restart"} {
		if out, err := script(command); err != nil || !strings.Contains(out, "STARTED") {
			t.Fatalf("%s: %v, %s", command, err, out)
		}
		serves()
	}
	if _, err := script("start"); err == nil {
		t.Error("a second server started")
	}
	if out, err := processes.Command("", dir+"/zkCli.sh", "-timeout", "5000", "-server", address, "ls", "/"); err != nil || out != "[zookeeper]\n" {
		t.Errorf("zkCli.sh: %v, %s", err, out)
	}
	if out, err := script("stop"); err != nil || !strings.Contains(out, "STOPPED") {
		t.Errorf("stop: %v, %s", err, out)
	}
	if _, err := script("status"); err == nil {
		t.Error("the server runs after stop")
	}
}
