package members

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// packaged starts a server with the settings of the package, and those that an operator has appended to them.
func (s *site) packaged(m *machine, appended string) {
	s.Helper()
	sample, err := os.ReadFile("../../config/sample.toml")
	if err != nil {
		s.Fatal(err)
	}
	var text strings.Builder // the package has all settings as comments
	for line := range strings.Lines(string(sample)) {
		text.WriteString("# " + line)
	}
	fmt.Fprintf(&text, "data = %q\nclient_address = %q\nhttp_address = \"%s:%d\"\n%s", m.dir+"/data", m.clients(), m.host, m.http, appended)
	m.End(time.Minute)
	if m.Process, err = process.Start(exec.Command(processes.Binary, "serve", "--config", m.write(s.T, "server.toml", text.String())), m.dir+".log"); err != nil {
		s.Fatal(err)
	}
}

// TestInstalledBeforeTheNodeTable does what README.md and docs/operate/installing.md say, in their order: it installs and starts the service on
// three machines, uses the first one, and only then gives all of them the node table.
func TestInstalledBeforeTheNodeTable(t *testing.T) {
	s := &site{T: t, dir: t.TempDir()}
	var m []*machine
	table := ""
	for i := range 3 {
		m = append(m, s.newMachine(i+1, fmt.Sprintf("127.0.1.%d", i+1)))
		s.packaged(m[i], "")
		table += fmt.Sprintf("%d %s %d %d %d\n", i+1, m[i].host, m[i].ports[0], m[i].ports[1], m[i].ports[2])
	}
	awaitServing(t, m[0].clients(), m[1].clients(), m[2].clients())
	s.k = processes.Connect(t, client.Options{Servers: []string{m[0].clients()}})
	if _, err := s.k.Create(t.Context(), "/kept", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, at := range m {
		at.write(t, "nodes.txt", table)
		s.packaged(at, fmt.Sprintf("nodes = \"nodes.txt\"\nid = %d\n", at.number))
		awaitServing(t, at.clients())
		if at == m[0] {
			processes.Eventually(t, "the first server says whom it waits for", func() bool {
				resp, err := http.Get(fmt.Sprintf("http://%s:%d/readyz", at.host, at.http))
				if err != nil {
					return false
				}
				defer resp.Body.Close()
				text, _ := io.ReadAll(resp.Body)
				return resp.StatusCode == http.StatusOK && strings.Contains(string(text), "waiting for servers 2, 3")
			})
		}
	}
	s.awaitMembers(m...)
	if _, found, err := s.k.Exists(t.Context(), "/kept"); err != nil || !found {
		t.Errorf("a write from before the table: %v, %v", found, err)
	}
}
