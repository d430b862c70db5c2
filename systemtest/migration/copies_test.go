package migration

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	copies    = flag.Int("copies", 1, "the number of ensembles for TestCopies; those with an even seed are of a newer version")
	copySeed  = flag.Uint64("copy-seed", 1, "the seed of the first ensemble for TestCopies")
	copySteps = flag.Int("multis", 150, "the number of multis for each ensemble of TestCopies")
)

// TestCopies copies real ZooKeeper ensembles in all ways: with follow, with migrate and with import. Random clients send
// everything that they can, and the ensembles differ in their configuration. Every field of every znode must be equal.
func TestCopies(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	for i := range *copies {
		seed := *copySeed + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := &original{random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir()}
			if seed%2 == 0 || *soakWith != "" {
				o.jars = jars(t, cmp.Or(*soakWith, processes.NewestZooKeeper))
			}
			o.run(t)
		})
	}
}

// original is an ensemble with random settings.
type original struct {
	random  *rand.Rand
	dir     string
	jars    string // the class path of its version; "" for Debian's
	servers []*compatibility.Server
	logs    bool // the servers have a dataLogDir
}

func (o *original) start(t *testing.T) {
	configuration := compatibility.Configuration{Host: "127.0.0.2", Jars: o.jars, Logs: o.random.IntN(2) == 0,
		Places: compatibility.Places(o.random.IntN(3)), Numbers: [][]int{{1, 2, 3}, {0, 1, 2}, {3, 250, 7}}[o.random.IntN(3)],
		Lines: fmt.Sprintf("initLimit=20\nsyncLimit=10\nreconfigEnabled=true\nmaxSessionTimeout=600000\nsnapCount=%d\n",
			100+o.random.IntN(900)),
		Java: slices.Concat(quickJava, []string{"-Dznode.container.checkIntervalMs=200", fmt.Sprintf("-Djute.maxbuffer=%d", longRequest),
			fmt.Sprintf("-Dzookeeper.closeSessionTxn.enabled=%t", o.random.IntN(3) > 0)})}
	if o.random.IntN(3) == 0 {
		configuration.Lines += "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\n"
	}
	t.Logf("servers %v, addresses: %v, dataLogDir: %t, %s, %s", configuration.Numbers, configuration.Places, configuration.Logs,
		configuration.Java[len(configuration.Java)-1],
		strings.ReplaceAll(configuration.Lines, "\n", " "))
	o.logs = configuration.Logs
	var err error
	o.servers, err = compatibility.StartZooKeepers(o.dir, processes.FreePorts(t, compatibility.EnsemblePorts), configuration)
	t.Cleanup(func() { kill(o.servers) })
	require.NoError(t, err)
}

func (o *original) run(t *testing.T) {
	o.start(t)
	copied := newCluster(t)
	from, to := strings.Join(addresses(o.servers), ","), strings.Join(copied.Addresses(), ",")
	var at atomic.Pointer[string] // where a session continues
	at.Store(&o.servers[0].Address)
	longLived := connectTo(t, &at)
	w := newTraffic(t, o.random, o.servers)
	_, err := longLived.Create(t.Context(), "/lasting", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	_, err = w.session.Create(t.Context(), "/long", make([]byte, longRequest/2), client.CreateOptions{})
	require.NoError(t, err)
	everything := func(steps int) {
		change(t, o.random, w.session, steps)
		w.multis(steps / 2)
		w.endSessions(2)
		w.reconfigure()
		w.multis(steps - steps/2)
	}

	everything(*copySteps / 3)
	follow := exec.Command(processes.Binary, "follow", from, to)
	var output strings.Builder
	follow.Stderr = &output
	require.NoError(t, follow.Start())
	t.Cleanup(func() { _ = follow.Process.Kill() })
	everything(*copySteps / 3)
	_, err = w.session.Create(t.Context(), "/followed", nil, client.CreateOptions{})
	require.NoError(t, err)
	k := connect(t, copied.Addresses()...)
	processes.Eventually(t, "the copy is up to date", func() bool {
		_, ok, err := k.Exists(t.Context(), "/followed")
		return err == nil && ok
	})
	noDifference(t, "follow", from, to)
	_ = follow.Process.Signal(os.Interrupt)
	if err := follow.Wait(); err != nil {
		t.Errorf("follow: %v\n%s", err, output.String())
	}

	everything(*copySteps - *copySteps/3*2)
	t.Logf("multis by the step that failed, 0 for none: %v", w.failedAt)
	runMigrate(t, o.servers, copied, func() {})
	kill(o.servers)
	imported := o.importFiles(t)
	restarted := o.restart(t)
	noDifference(t, "migrate", restarted.Address, to)
	noDifference(t, "import", restarted.Address, imported)
	at.Store(&imported)
	if _, err := longLived.Set(t.Context(), "/lasting", []byte("still here"), client.AnyVersion); err != nil {
		t.Errorf("a session does not continue after the import: %v", err)
	}
}

// noDifference runs 'zabkeeper diff --numbers'.
func noDifference(t *testing.T, after, a, b string) {
	t.Helper()
	out, err := processes.Run("diff", "--numbers", "--auth", "digest:"+compatibility.SuperPassword, a, b)
	if err != nil {
		t.Errorf("after %s: %v", after, err) // with the output
		return
	}
	t.Logf("after %s: %s", after, out)
}

// newest returns the directory of the server of an ensemble that has the most transactions.
func newest(t *testing.T, ensemble string) (dir string) {
	t.Helper()
	last := int64(-1)
	for i := range compatibility.EnsembleSize {
		d := filepath.Join(ensemble, fmt.Sprint(i+1))
		f, err := zkfiles.Find(filepath.Join(d, "data"), filepath.Join(d, "logs"))
		require.NoError(t, err)
		if found, err := f.Verify(); err != nil {
			t.Fatal(err)
		} else if found.Zxid > last {
			last, dir = found.Zxid, d
		}
	}
	return dir
}

// importFiles imports a server's files, sometimes without the snapshots, and returns the address of the new cluster.
func (o *original) importFiles(t *testing.T) string {
	t.Helper()
	from := t.TempDir()
	require.NoError(t, os.CopyFS(from, os.DirFS(newest(t, o.dir))))
	// In a slow start, the servers elect a second leader before the first transaction, and the log cannot show that there
	// was none.
	_, firstLogErr := os.Stat(from + "/" + o.logFolder() + "/version-2/log.100000001")
	snapshots, asideDir := from+"/data/version-2/snapshot.*", t.TempDir()
	if o.random.IntN(2) == 0 && firstLogErr == nil {
		t.Logf("import without %d snapshots", moveFiles(t, snapshots, asideDir))
	}
	to := processes.NewWith(t, 1, clusterSettings).Addresses()[0]
	args := []string{"import", filepath.Join(from, "data"), to}
	if o.logs {
		args = append(args, "--logs", filepath.Join(from, "logs"))
	}
	out, err := processes.Run(args...)
	if err != nil && strings.Contains(err.Error(), "a log in between is missing") {
		// A ZooKeeper server that catches up stores some transactions only in a snapshot.
		if moveFiles(t, asideDir+"/*", from+"/data/version-2") > 0 {
			out, err = processes.Run(args...)
		}
	}
	require.NoError(t, err)
	t.Log(out)
	return to
}

// moveFiles moves files to a directory, and returns how many.
func moveFiles(t *testing.T, files, dir string) int {
	t.Helper()
	names, _ := filepath.Glob(files)
	for _, name := range names {
		require.NoError(t, os.Rename(name, filepath.Join(dir, filepath.Base(name))))
	}
	return len(names)
}

// logFolder is where the servers have their log.
func (o *original) logFolder() string {
	if o.logs {
		return "logs"
	}
	return "data"
}

// restart starts one of the servers on its own, with the data that it has. It deletes no containers.
func (o *original) restart(t *testing.T) *compatibility.Server {
	t.Helper()
	s, err := compatibility.StartZooKeeper(newest(t, o.dir), processes.FreePorts(t, 1)[0],
		compatibility.Configuration{Jars: o.jars, Logs: o.logs,
			Java: append(quickJava, fmt.Sprintf("-Djute.maxbuffer=%d", longRequest)), Lines: "maxSessionTimeout=600000\n"})
	require.NoError(t, err)
	t.Cleanup(s.Kill)
	return s
}
