package upgrades_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestCheckBeforeAnUpgrade runs today's 'config check' with the files of a server of the last release. That one has data, and so starts
// with settings that stop today's.
func TestCheckBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, releases.Last(t))
	keys := t.TempDir()
	issueCertificates(t, old, keys)
	for name, test := range map[string]struct{ settings, names string }{
		"nothing to settle":     {},
		"a scheme that is open": {"enforce_auth = ['digest']", "keeps no one out"},
		"no authority":          {fmt.Sprintf("tls.unified = true\ntls.certificate = '%s/server-1.pem'", keys), "any public authority"},
		"a setting among users": {"[sasl.users]\naccess_file = 'access.toml'", "access_file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, port := t.TempDir(), processes.FreePorts(t, 1)[0]
			file := filepath.Join(dir, "server.toml")
			write := func(more string) {
				require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "data = '%s/data'\nclient_address = '127.0.0.1:%d'\n%s", dir, port, more), 0o600))
			}
			start := func(program string) *processes.Server {
				s := processes.NewServer(1, dir, processes.Spec{})
				s.Args, s.Client = []string{program, "serve", "--config", file}, fmt.Sprint("127.0.0.1:", port)
				require.NoError(t, s.Launch())
				t.Cleanup(s.Kill)
				processes.Eventually(t, "the server serves", func() bool { return s.Mode() != "" })
				return s
			}
			write("")
			start(old).End(timeout)
			write(test.settings)
			server := start(old)

			said, err := processes.Run("config", "check", "--config", file)
			require.Equal(t, test.names == "", err == nil, said)
			require.Contains(t, said, test.names)

			write("")
			processes.Must(t, processes.Binary, "config", "check", "--config", file)
			server.End(timeout)
			start(processes.Binary)
		})
	}
}
