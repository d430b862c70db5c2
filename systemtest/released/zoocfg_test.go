package released_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestZooCfg starts a server with each file in testdata/zoocfg. Comments in the file say what it did in a released version:
// "#>" is a command that succeeds, "#!" one that the server refuses, "#listens" and "#closed" name ports.
func TestZooCfg(t *testing.T) {
	for _, name := range []string{"prefix", "words", "zookeeper"} {
		t.Run(name, func(t *testing.T) {
			dir, ports := t.TempDir(), processes.FreePorts(t, 3)
			text := strings.NewReplacer("$DIR", dir, "$ADMIN", strconv.Itoa(ports[1]), "$METRICS", strconv.Itoa(ports[2])).Replace(
				strings.Join(lines(t, "zoocfg/"+name+".cfg"), "\n"))
			for file, content := range map[string]string{
				"zoo.cfg":   fmt.Sprintf("dataDir=%s/data\nclientPortAddress=127.0.0.1\nclientPort=%d\n%s", dir, ports[0], text),
				"jaas.conf": `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="secret"; };`,
			} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			server, err := process.Start(exec.Command(processes.Binary, "serve", "--zoocfg", filepath.Join(dir, "zoo.cfg")), filepath.Join(dir, "log"))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(server.Kill)
			address := fmt.Sprintf("127.0.0.1:%d", ports[0])
			processes.Eventually(t, "the server serves", func() bool { return processes.Status(address, "Mode") != "" })
			for line := range strings.SplitSeq(text, "\n") {
				expect(t, address, line)
			}
		})
	}
}

func expect(t *testing.T, address, line string) {
	t.Helper()
	kind, rest, _ := strings.Cut(line, " ")
	listens := func() bool {
		c, err := net.Dial("tcp", "127.0.0.1:"+rest)
		return err == nil && c.Close() == nil
	}
	switch kind {
	case "#>", "#!":
		args := strings.Fields(rest)
		at := 0
		for strings.HasPrefix(args[at], "--") {
			at += 2
		}
		command := append(append(append([]string{"cli"}, args[:at]...), address), args[at:]...)
		if out, err := processes.Run(command...); (err == nil) != (kind == "#>") {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
	case "#listens":
		processes.Eventually(t, line, listens)
	case "#closed":
		if listens() {
			t.Errorf("%s, but the server listens there", line)
		}
	}
}
