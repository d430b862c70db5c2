package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) { processes.Main(m) }

// service is a service in a compose file.
type service struct {
	name        string
	environment []string
}

var (
	serviceLine  = regexp.MustCompile(`^  ([a-z0-9]+):$`)
	variableLine = regexp.MustCompile(`^      ([A-Z0-9_]+): (.*)$`)
)

func readCompose(t *testing.T, file string) (all []service) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "packaging", "container", file))
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\n")
		if m := serviceLine.FindStringSubmatch(line); m != nil {
			all = append(all, service{name: m[1]})
		}
		if m := variableLine.FindStringSubmatch(line); m != nil {
			last := &all[len(all)-1]
			last.environment = append(last.environment, m[1]+"="+strings.Trim(m[2], `"`))
		}
	}
	return all
}

func uid(t *testing.T, pid int) string {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	return regexp.MustCompile(`(?m)^Uid:\t(\d+)`).FindStringSubmatch(string(status))[1]
}

// TestComposeFiles runs the services of the compose files, with the environment variables of other ZooKeeper images.
func TestComposeFiles(t *testing.T) {
	network.Need(t)
	for _, test := range []struct{ file, uid, volume string }{
		{"compose.official.yaml", "1000", "/data/log"},
		{"compose.bitnami.yaml", "1001", "/bitnami/zookeeper/data/log"},
		{"compose.confluent.yaml", "1000", "/var/lib/zookeeper/log/zabkeeper/log"},
	} {
		t.Run(test.file, func(t *testing.T) {
			services := readCompose(t, test.file)
			if len(services) != 3 {
				t.Fatalf("got %d services", len(services))
			}
			space := network.NewNamespaces(t, len(services), false)
			specs := space.Specs()
			dir := t.TempDir()
			hosts := "127.0.0.1 localhost\n"
			for i, s := range services {
				hosts += specs[i].Host + " " + s.name + "\n"
			}
			var all []*Container
			for i, s := range services {
				container := New(t, filepath.Join(dir, s.name), s.name, hosts)
				container.Enter, container.Environment = space.Enter(i+1), s.environment
				container.Start("/usr/bin/zabkeeper", "container")
				all = append(all, container)
			}
			address := func(i int) string { return specs[i].Host + ":2181" }
			use(t, address(0), address(1), "/first")
			for i, container := range all {
				processes.Eventually(t, address(i)+" serves", func() bool { return processes.Status(address(i), "Mode") != "" })
				if got := uid(t, container.PID()); got != test.uid {
					t.Errorf("server %d runs as user %s, want %s", i+1, got, test.uid)
				}
				if _, err := os.Stat(container.Root + test.volume); err != nil {
					t.Errorf("the log is not in its volume: %v", err)
				}
				if out, err := container.Command("/usr/bin/zkServer.sh", "status").CombinedOutput(); err != nil {
					t.Errorf("health check: %v: %s", err, out)
				}
				if out, err := container.Command("/usr/bin/zkCli.sh", "-server", address(i), "ls", "/").CombinedOutput(); err != nil {
					t.Errorf("ZooKeeper's shell: %v: %s", err, out)
				}
			}
			// A new container uses the volumes of the old one.
			all[0].Kill()
			all[0].Start("/usr/bin/zabkeeper", "container")
			use(t, address(0), address(2), "/second")
		})
	}
}

// use writes through one server and reads through another.
func use(t *testing.T, writer, reader, path string) {
	t.Helper()
	w := processes.Connect(t, client.Options{Servers: []string{writer}})
	_, err := w.Create(t.Context(), path, []byte("x"), client.CreateOptions{})
	require.NoError(t, err)
	r := processes.Connect(t, client.Options{Servers: []string{reader}})
	require.NoError(t, r.Sync(t.Context(), path))
	if data, _, err := r.Get(t.Context(), path); err != nil || string(data) != "x" {
		t.Fatalf("read %q, %v", data, err)
	}
}
