package upgrades_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestCheckBeforeAnUpgrade runs today's 'config check' with the command line of a server of an earlier release.
func TestCheckBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, releases.Checked)
	keys := t.TempDir()
	issueCertificates(t, old, keys)
	const quotas, open = "enforce_quota = true\n", "joinWithoutToken=true\n"
	for name, test := range map[string]struct {
		zooCfg, hasQuota bool
		settings         string
		flags            []string
		names            string   // the setting
		passes           bool     // the setting only gets a warning
		consents         []string // further settings, each of which ends the matter
	}{
		"no quota":    {names: "enforce_quota = false", passes: true, consents: []string{quotas}},
		"quota":       {hasQuota: true, names: "enforce_quota = false", consents: []string{quotas, "enforce_quota = false"}},
		"closed tree": {settings: "enforce_auth = ['sasl']\nsasl.users.app = 'long password'\n", names: "enforce_quota"},
		"TLS": {settings: quotas, flags: []string{"--tls", keys, "--log-level", "warn"}, names: "tls.unified = true",
			consents: []string{"tls.unified = true", "tls.unified = false", "tls.required = true"}},
		"certificates of clients": {settings: quotas + "tls.clients = 'need'\n", flags: []string{"--tls", keys}, names: "show a certificate"},
		"variable as password":    {settings: quotas + "sasl.users.app = '${PASSWORD}'\n", names: `"app"`},
		"backups":                 {zooCfg: true, names: "joinWithoutToken=true", consents: []string{open, "joinWithoutToken=false"}},
		"TLS with a zoo.cfg": {zooCfg: true, settings: open, flags: []string{"--tls", keys}, names: "client.portUnification=true",
			consents: []string{"client.portUnification=true", "client.portUnification=false"}},
		"blanks between words": {zooCfg: true, settings: open + "4lw.commands.whitelist=srvr,ruok mntr\n", names: "ruok mntr"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, ports := t.TempDir(), processes.FreePorts(t, 3)
			write := func(name, text string) string {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
				return filepath.Join(dir, name)
			}
			file, flag := "server.toml", "--config"
			settings := fmt.Sprintf("id = 1\ndata = '%s/data'\nnodes = '%s'\n", dir,
				write("nodes.txt", fmt.Sprintln(1, "127.0.0.1", ports[0], ports[1], ports[2])))
			if test.zooCfg {
				file, flag = "zoo.cfg", "--zoocfg"
				write("myid", "1")
				settings = fmt.Sprintf("dataDir=%s\nstandaloneEnabled=false\nserver.1=127.0.0.1:%d:%d;%d\n", dir, ports[0], ports[1], ports[2])
			}
			settings += test.settings
			flags := slices.Concat([]string{flag, write(file, settings)}, test.flags)
			check := func() (string, error) { return processes.Run(append([]string{"config", "check"}, flags...)...) }
			start := func(program string) *processes.Server {
				s := processes.NewServer(1, dir, processes.Spec{})
				s.Args, s.Client = append([]string{program, "serve"}, flags...), fmt.Sprint("127.0.0.1:", ports[2])
				require.NoError(t, s.Launch())
				t.Cleanup(s.Kill)
				processes.Eventually(t, "the server serves", func() bool { return s.Mode() != "" })
				return s
			}
			server := start(old)
			if test.hasQuota {
				processes.Must(t, old, "create", "/app", "--server", server.Client)
				processes.Must(t, old, "setquota", "-N", "1", "/app", "--server", server.Client)
			}

			said, err := check()
			require.Contains(t, said, test.names)
			require.Equal(t, test.passes, err == nil, said)
			if !test.passes {
				require.Contains(t, said, "still runs")
			}
			for _, consent := range test.consents {
				write(file, settings+consent)
				said, err = check()
				require.NoError(t, err)
				require.NotContains(t, said, test.names)
			}

			t.Log("a check before a start must not keep the server down")
			write(file, settings)
			server.Kill()
			said, err = check()
			require.NoError(t, err)
			require.Contains(t, said, test.names)

			t.Log("after the upgrade, nothing is left to settle")
			start(processes.Binary)
			said, err = check()
			require.NoError(t, err)
			require.NotContains(t, said, "to accept that")
		})
	}
}

// TestCheckNamesNeitherTooLittleNorTooMuch has the servers for which TestCheckBeforeAnUpgrade's steps do not fit.
func TestCheckNamesNeitherTooLittleNorTooMuch(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, releases.Checked)
	// check starts the earlier release. DIR, SERVER_PORTS and CLIENT_PORT in the settings are placeholders.
	check := func(t *testing.T, flag, settings string, dataFiles ...string) (string, error) {
		dir, ports := t.TempDir(), processes.FreePorts(t, 3)
		file := filepath.Join(dir, "settings")
		filled := strings.NewReplacer("DIR", dir, "SERVER_PORTS", fmt.Sprint(ports[0], ":", ports[1]), "CLIENT_PORT", fmt.Sprint(ports[2]))
		require.NoError(t, os.WriteFile(file, []byte(filled.Replace(settings)), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1"), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "access.toml"), []byte("['/a']"), 0o600))
		s := processes.NewServer(1, dir, processes.Spec{})
		s.Args, s.Client = []string{old, "serve", flag, file}, fmt.Sprint("127.0.0.1:", ports[2])
		require.NoError(t, s.Launch())
		t.Cleanup(s.Kill)
		processes.Eventually(t, "the server serves", func() bool { return s.Mode() != "" })
		for _, name := range dataFiles {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		return processes.Run("config", "check", flag, file)
	}
	t.Run("a mistake hides no other change", func(t *testing.T) {
		t.Parallel()
		said, err := check(t, "--config", "data = 'DIR/data'\nclient_address = '127.0.0.1:CLIENT_PORT'\n"+
			"access_file = 'access.toml'\nsasl.users.app = '${P}'", "access.toml")
		require.Error(t, err)
		require.Contains(t, said, "the file has no rules")
		require.Contains(t, said, "still runs")
		require.Contains(t, said, "enforce_quota")
	})
	t.Run("another reading of Java's options", func(t *testing.T) {
		t.Parallel()
		said, err := check(t, "--zoocfg", "dataDir=DIR\nclientPort=CLIENT_PORT", "earlier-reading")
		require.Error(t, err)
		require.Contains(t, said, "reads Java's options as an earlier version did")
	})
	t.Run("a standalone server that needs tokens already", func(t *testing.T) {
		t.Parallel()
		said, err := check(t, "--zoocfg", "dataDir=DIR\nquorumListenOnAllIPs=true\nserver.1=127.0.0.1:SERVER_PORTS;CLIENT_PORT")
		require.NoError(t, err)
		require.NotContains(t, said, "joinWithoutToken")
	})
}
