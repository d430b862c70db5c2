package compatibility

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var configurations = flag.String("configurations", "testdata/configs/*.cfg", "the files of TestPublishedConfigurations")

// TestPublishedConfigurations starts servers with files like those that people publish. testdata/configs has them with
// neutral names. Their first line can say why a server refuses the file, or which warning it logs. All other files must
// give one working cluster. With -settings, ZooKeeper starts with the same files.
func TestPublishedConfigurations(t *testing.T) {
	files, err := filepath.Glob(*configurations)
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	var server *settingsServer
	if *everySetting != "" {
		server = newSettingsServer(t)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".cfg"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			first, _, _ := strings.Cut(string(text), "\n")
			refused, isRefused := strings.CutPrefix(first, "# refused: ")
			warned, _ := strings.CutPrefix(first, "# warns: ")
			if server != nil && strings.Contains(string(text), "dataDir") { // the embedded ZooKeeper adds it
				t.Logf("ZooKeeper: %s", server.serves(t, string(text)))
			}
			cluster := prepareEnsemble(t, string(text))
			one := cluster.Servers[0]
			if out, err := processes.Run("config", "check", "--zoocfg", one.ZooCfg); (err != nil) != isRefused {
				t.Errorf("config check: %v: %s", err, out)
			}
			for _, s := range cluster.Servers {
				cluster.Start(s)
			}
			if isRefused {
				one.Wait()
				if log := one.ReadLog(); !strings.Contains(log, refused) {
					t.Errorf("want %q in\n%s", refused, log)
				}
				return
			}
			cluster.AwaitServing(cluster.Servers...)
			leaders := 0
			for _, s := range cluster.Servers {
				if mode := s.Mode(); mode == "leader" || mode == "standalone" {
					leaders++
				}
			}
			if leaders != 1 {
				t.Errorf("%d leaders, want one cluster", leaders)
			}
			if warned != first && !strings.Contains(one.ReadLog(), warned) {
				t.Errorf("want the warning %q in\n%s", warned, one.ReadLog())
			}
		})
	}
}

// serves starts ZooKeepers with a file, and returns the mode of each or why one does not start.
func (z *settingsServer) serves(t *testing.T, text string) string {
	t.Helper()
	c := prepareEnsemble(t, text)
	var files []string
	for _, s := range c.Servers {
		files = append(files, s.ZooCfg)
	}
	if refused := z.start(t, files...); refused != "" {
		return "refused: " + refused
	}
	defer z.stop()
	var modes []string
	for _, s := range c.Servers {
		processes.Eventually(t, "ZooKeeper serves", func() bool { return s.Mode() != "" })
		modes = append(modes, s.Mode())
	}
	return strings.Join(modes, ", ")
}

var (
	serverLine      = regexp.MustCompile(`(?m)^server\.(\d+)\s*=\s*[^:\s]+:\d+:\d+(:\w+)?(;\d+)?`)
	wholeServerLine = regexp.MustCompile(`(?m)^server\..*`)
	dynamicLine     = regexp.MustCompile(`(?m)^(dynamicConfigFile=).*`)
	portLine        = regexp.MustCompile(`(?m)^(secureClientPort|admin\.serverPort|metricsProvider\.httpPort)\s*=.*`)
	clientLine      = regexp.MustCompile(`(?m)^clientPort\s*=.*`)
	dataLine        = regexp.MustCompile(`(?m)^dataDir\s*=.*`)
	logLine         = regexp.MustCompile(`(?m)^dataLogDir\s*=.*`)
)

// prepareEnsemble returns the servers of a file, which do not run yet. It replaces the hosts, ports and directories in
// the file by free ones on this machine.
func prepareEnsemble(t *testing.T, text string) *processes.Cluster {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "zookeeper"}}))
	text = strings.ReplaceAll(text, "/etc/zookeeper/", dir+"/")
	if !strings.Contains(text, "admin.serverPort") { // ZooKeeper's servers start even if another program uses the port
		text += fmt.Sprintf("admin.serverAddress=127.0.0.1\nadmin.serverPort=%d\n", processes.FreePorts(t, 1)[0])
	}
	cluster := processes.Empty(t)
	text = serverLine.ReplaceAllStringFunc(text, func(line string) string {
		m := serverLine.FindStringSubmatch(line)
		id, err := strconv.Atoi(m[1])
		require.NoError(t, err)
		s := cluster.Add(id, processes.Loopback(t, 1)[0])
		require.NoError(t, s.WriteMyID())
		line = fmt.Sprintf("server.%s=%s:%d:%d%s", m[1], s.Host, s.Ports[1], s.Ports[0], m[2])
		if m[3] != "" {
			line += fmt.Sprintf(";%d", s.Ports[2])
		}
		return line
	})
	if len(cluster.Servers) == 0 {
		cluster.Add(1, processes.Loopback(t, 1)[0])
	}
	for _, s := range cluster.Servers {
		require.NoError(t, writeOwnFiles(t, s, text))
	}
	return cluster
}

// writeOwnFiles writes the zoo.cfg of one server, with its own ports and directories. If the text names a dynamic file,
// the lines of the servers go there.
func writeOwnFiles(t *testing.T, server *processes.Server, text string) error {
	t.Helper()
	text = clientLine.ReplaceAllString(text, fmt.Sprintf("clientPort=%d", server.Ports[2]))
	text = dataLine.ReplaceAllString(text, "dataDir="+server.Data)
	text = logLine.ReplaceAllString(text, "dataLogDir="+filepath.Join(server.Dir, "log"))
	text = portLine.ReplaceAllStringFunc(text, func(line string) string {
		key, _, _ := strings.Cut(line, "=")
		return fmt.Sprintf("%s=%d", key, processes.FreePorts(t, 1)[0])
	})
	if !dynamicLine.MatchString(text) {
		return server.WriteZooCfg(text)
	}
	dynamic := filepath.Join(server.Dir, "zoo.cfg.dynamic")
	servers := strings.Join(wholeServerLine.FindAllString(text, -1), "\n")
	text = wholeServerLine.ReplaceAllString(text, "")
	text = dynamicLine.ReplaceAllString(text, "${1}"+dynamic)
	return errors.Join(server.WriteZooCfg(text), os.WriteFile(dynamic, []byte(servers), 0o600))
}
