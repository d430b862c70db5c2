package subtrees

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const largeValueBytes = 200_000

// pairs are the rows of 'make bench-commands' that compare our work with a peer's. Their sizes follow the flag -znodes.
var pairs = []struct {
	name    string
	measure func(t *testing.T)
}{
	{"beside export", pipeBesideExport},
	{"beside verify", undoBesideVerify},
	{"beside HAProxy", relaysBesideHAProxy},
	{"beside go-zookeeper", clientBesideGoZooKeeper},
	{"beside etcdctl", getBesideEtcdctl},
	{"goal ls -R", listBesideEtcdctl},
	{"goal import", importBesideRelease},
	{"goal Update", updateBesideOneWorker},
	{"goal Members", membersBesideRelease},
}

func measurePairs(t *testing.T, names *regexp.Regexp) {
	for _, p := range pairs {
		if names.MatchString(p.name) {
			t.Run(p.name, p.measure)
		}
	}
}

// side is one of the ways to do a piece of work.
type side struct {
	name string
	cost func() float64
}

// compareSides measures the sides in turns. It prints their medians, and the ratios to that of the last side.
func compareSides(title string, turns int, sides ...side) {
	costs := make([][]float64, len(sides))
	for range turns {
		for i, s := range sides {
			costs[i] = append(costs[i], s.cost())
		}
	}
	median := func(i int) float64 { return slices.Sorted(slices.Values(costs[i]))[turns/2] }
	fmt.Println(title)
	for i, s := range sides {
		fmt.Printf("  %-28s %9.1f %6.2fx\n", s.name, median(i), median(i)/median(len(sides)-1))
	}
}

// newPlainWorkbench has no tree but /app, so that a backup has nothing else.
func newPlainWorkbench(t *testing.T, znodes int, delay time.Duration) *workbench {
	w := &workbench{server: startServer(t, false)}
	fill(t, w.server.cluster.Connect(t), "/app", znodes, 1000)
	w.words = strings.NewReplacer("SERVER", w.server.Client, "BACKUPS", filepath.Join(t.TempDir(), "backups"),
		"LINK", link{delay: delay, trips: &w.trips}.listen(t, w.server.Client))
	return w
}

func pipeBesideExport(t *testing.T) {
	znodes := *benchZnodes / 5
	w := newPlainWorkbench(t, znodes, benchDelay)
	paths, err := processes.Run("cli", w.server.Client, "ls", "-R", "/app")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "gets")
	require.NoError(t, os.WriteFile(file, []byte("get "+strings.Join(strings.Fields(paths), "\nget ")+"\n"), 0o600))
	trips := func(name, line string) side {
		return side{name, func() float64 { return float64(w.run(t, job{line: line}).trips) }}
	}
	compareSides(fmt.Sprintf("%d reads, %v away: round trips", znodes, benchDelay), 5,
		trips("a piped file", "cli LINK <"+file), trips("export", "export LINK/app"))
}

func undoBesideVerify(t *testing.T) {
	znodes := 6 * *benchZnodes
	w := newPlainWorkbench(t, znodes, 0)
	w.prepare(t, "cli SERVER create -p /app/a/b/c", "backup create BACKUPS SERVER")
	cpu := func(name, line string, before ...string) side {
		return side{name, func() float64 { return 1e3 * w.run(t, job{line: line, before: before}).cpuSeconds }}
	}
	compareSides(fmt.Sprintf("3 changes among %d znodes: milliseconds of CPU time, with the server's", znodes), 5,
		cpu("backup restore --path", "backup restore --auth "+superLogin+" --path /app BACKUPS SERVER",
			"cli SERVER set /app/n1 new", "cli SERVER delete /app/a/b/c", "cli SERVER setAcl /app/n2 ip:127.0.0.0/8:cdrwa"),
		cpu("undo", "undo --yes --zxid PZXID --auth "+superLogin+" --server SERVER /app", "cli SERVER deleteall /app/a"),
		cpu("backup verify", "backup verify BACKUPS"))
}

// needPeer returns the path of another project's program.
func needPeer(t *testing.T, name string) string {
	if !*benchPeers {
		t.Skipf("needs %s, and the peers are left out", name)
	}
	return processes.NeedProgram(t, name)
}

func freeAddress(t *testing.T) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(processes.FreePorts(t, 1)[0]))
}

// startProgram runs a program until the test ends.
func startProgram(t *testing.T, program string, args ...string) *process.Process {
	p, err := process.Start(exec.Command(program, args...), filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { p.Kill() })
	return p
}

func startEtcd(t *testing.T) (_ *process.Process, url string) {
	url = "http://" + freeAddress(t)
	return startProgram(t, needPeer(t, "etcd"), "--data-dir", filepath.Join(t.TempDir(), "data"), "--max-txn-ops", "1000",
		"--listen-client-urls", url, "--advertise-client-urls", url), url
}

func awaitServer(t *testing.T, address string) {
	processes.Eventually(t, "a server at "+address, func() bool { return processes.Status(address, "Mode") != "" })
}

func relaysBesideHAProxy(t *testing.T) {
	haproxy, target := needPeer(t, "haproxy"), startServer(t, false).Client
	addresses := []string{freeAddress(t), freeAddress(t), freeAddress(t)}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "listen zk\n mode tcp\n maxconn 100\n timeout connect 5s\n timeout client 1m\n"+
		" timeout server 1m\n bind %s\n server one %s\n", addresses[2], target), 0o600))
	relays := []*process.Process{
		startProgram(t, processes.Binary, "balance", "--server", target, "--listen", addresses[0]),
		startProgram(t, processes.Binary, "balance", "--server", target, "--listen", addresses[1], "--keep-connections"),
		startProgram(t, haproxy, "-db", "-f", file),
	}
	duration := time.Duration(*benchZnodes) * time.Second / 5000
	for _, workload := range []string{"get", "set"} {
		var sides []side
		for i, name := range []string{"the balancer", "the sidecar", "HAProxy"} {
			awaitServer(t, addresses[i])
			load := strings.Fields(fmt.Sprintf("bench %s -w %s -c 2 -i 1 -n 2 --value %d -d %v --warmup 0s -o json",
				addresses[i], workload, largeValueBytes, duration))
			sides = append(sides, side{name, func() float64 {
				before := cpuSecondsOf(t, relays[i].PID())
				output, err := exec.CommandContext(t.Context(), processes.Binary, load...).Output()
				require.NoError(t, err)
				var result struct {
					Operations float64 `json:"operations"`
				}
				require.NoError(t, json.Unmarshal(output, &result))
				return 1e6 * (cpuSecondsOf(t, relays[i].PID()) - before) / result.Operations
			}})
		}
		compareSides("a relayed "+workload+" of 200 KB: microseconds of CPU time", 3, sides...)
	}
}

func clientBesideGoZooKeeper(t *testing.T) {
	s, gets := startServer(t, false), *benchZnodes/2
	_, err := s.cluster.Connect(t).Create(t.Context(), "/app", make([]byte, largeValueBytes), client.CreateOptions{})
	require.NoError(t, err)
	cpu := func(name string) side {
		return side{name, func() float64 {
			return 1e6 * measure(t, os.Args[0], helperArgument, name, s.Client, strconv.Itoa(gets)).cpuSeconds / float64(gets)
		}}
	}
	compareSides("a Get of 200 KB: microseconds of CPU time", 5, cpu("client"), cpu("go-zookeeper"))
}

func getBesideEtcdctl(t *testing.T) {
	etcdctl := needPeer(t, "etcdctl")
	// Elsewhere, get without --server could find a real server.
	processes.Need(t, "the network of systemtest/isolate.sh", os.Getenv("ZABKEEPER_TEST_OUTER_NETWORK") != "")
	const usual = "127.0.0.1:2181"
	startProgram(t, processes.Binary, "serve", "--data", filepath.Join(t.TempDir(), "data"), "--client-address", usual)
	_, url := startEtcd(t)
	awaitServer(t, usual)
	processes.Must(t, processes.Binary, "put", "--server", usual, "/a", "1")
	processes.Must(t, etcdctl, "--endpoints", url, "--command-timeout", "30s", "put", "/a", "1")
	cpu := func(name, program string, args ...string) side {
		return side{name, func() float64 { return 1e3 * measure(t, program, args...).cpuSeconds }}
	}
	compareSides("one get, from start to exit: milliseconds of CPU time", 101,
		cpu("get", processes.Binary, "get", "/a"),
		cpu("get --server", processes.Binary, "get", "--server", usual, "/a"),
		cpu("etcdctl get", etcdctl, "--endpoints", url, "get", "/a"))
}
