package members

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// packaged starts a server with the settings of the package, and those that an operator has appended to them.
func (s *site) packaged(member *processes.Server, httpPort int, appended string) {
	s.Helper()
	sample, err := os.ReadFile("../../config/sample.toml")
	require.NoError(s, err)
	var text strings.Builder // the package has all settings as comments
	for line := range strings.Lines(string(sample)) {
		text.WriteString("# " + line)
	}
	fmt.Fprintf(&text, "data = %q\nclient_address = %q\nhttp_address = \"%s:%d\"\n%s", member.Data, member.Client, member.Host,
		httpPort, appended)
	member.Args = []string{processes.Binary, "serve", "--config", s.write(member, "server.toml", text.String())}
	s.restart(member)
}

// TestInstalledBeforeTheNodeTable does what README.md and docs/operate/installing.md say, in their order: it installs and starts the service on
// three machines, uses the first one, and only then gives all of them the node table.
func TestInstalledBeforeTheNodeTable(t *testing.T) {
	t.Parallel()
	s := &site{T: t, cluster: processes.Empty(t)}
	httpPorts := processes.FreePorts(t, 3)
	var members []*processes.Server
	for i := range 3 {
		members = append(members, s.newMachine(i+1, fmt.Sprintf("127.0.1.%d", i+1)))
		s.packaged(members[i], httpPorts[i], "")
	}
	s.writer = processes.Connect(t, client.Options{Servers: []string{members[0].Client}})
	_, err := s.writer.Create(t.Context(), "/kept", nil, client.CreateOptions{})
	require.NoError(t, err)
	for i, at := range members {
		s.writeTable(at, members)
		s.packaged(at, httpPorts[i], fmt.Sprintf("nodes = \"nodes.txt\"\nid = %d\n", at.ID))
		if at == members[0] {
			processes.Eventually(t, "the first server says whom it waits for", func() bool {
				resp, err := http.Get(fmt.Sprintf("http://%s:%d/readyz", at.Host, httpPorts[i]))
				if err != nil {
					return false
				}
				defer resp.Body.Close()
				text, _ := io.ReadAll(resp.Body)
				return resp.StatusCode == http.StatusOK && strings.Contains(string(text), "waiting for servers 2, 3")
			})
		}
	}
	s.awaitMembers(members...)
	if _, found, err := s.writer.Exists(t.Context(), "/kept"); err != nil || !found {
		t.Errorf("a write from before the table: %v, %v", found, err)
	}
}
