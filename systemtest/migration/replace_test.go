package migration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestReplaceStandalone puts a server in the place of a killed ZooKeeper, with the same zoo.cfg, and then goes back.
func TestReplaceStandalone(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	for _, version := range []string{"", previousZooKeeper, processes.NewestZooKeeper} {
		t.Run("version "+version, func(t *testing.T) {
			c := compatibility.Configuration{Jars: jars(t, version), Logs: version != "", Lines: "snapCount=100\n"}
			replaceStandalone(t, c)
		})
	}
}

func replaceStandalone(t *testing.T, configuration compatibility.Configuration) {
	dir, ports := t.TempDir(), processes.FreePorts(t, 2)
	old := startIn(t, compatibility.StartZooKeeper, dir, ports[0], configuration)
	k := connect(t, old.Address)
	var at atomic.Pointer[string]
	at.Store(&old.Address)
	longLived := connectTo(t, &at)
	change(t, rand.New(rand.NewPCG(1, 1)), k, 400)
	sequence := func(n int) {
		t.Helper()
		path, err := longLived.Create(t.Context(), "/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
		if err != nil || !strings.HasSuffix(path, fmt.Sprintf("%010d", n)) {
			t.Fatalf("got %s, %v, want number %d", path, err, n)
		}
	}
	first, err := longLived.Create(t.Context(), "/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	require.NoError(t, err)
	var n int
	_, err = fmt.Sscanf(first, "/lock-%d", &n)
	require.NoError(t, err)
	old.Kill()
	copied := t.TempDir()
	require.NoError(t, os.CopyFS(copied, os.DirFS(dir)))

	new := startIn(t, compatibility.StartZabkeeper, dir, ports[0], configuration)
	if _, ok, err := longLived.Exists(t.Context(), first); !ok || err != nil {
		t.Errorf("the session does not continue: %v", err)
	}
	reference := startIn(t, compatibility.StartZooKeeper, copied, ports[1], configuration)
	checkSameTrees(t, connect(t, reference.Address), connect(t, new.Address))
	reference.Kill()
	sequence(n + 1)
	new.Kill()

	if _, err := compatibility.StartZooKeeper(dir, ports[0], configuration); err == nil ||
		configuration.Jars == "" && !strings.Contains(err.Error(), "(Is a directory)") { // not every version has a logger
		t.Errorf("ZooKeeper on closed files: %v", err)
	}
	again := startIn(t, compatibility.StartZabkeeper, dir, ports[0], configuration)
	sequence(n + 2)
	again.Kill()

	// The way back, without the last writes.
	closing, _ := filepath.Glob(dir + "/*/version-2/log.7fffffffffffffff")
	if len(closing) != 1 {
		t.Fatalf("files that close ZooKeeper's: %v", closing)
	}
	require.NoError(t, os.Remove(closing[0]))
	removeBlocks(t, dir)
	back := startIn(t, compatibility.StartZooKeeper, dir, ports[0], configuration)
	_, err = connect(t, back.Address).Create(t.Context(), "/back", nil, client.CreateOptions{})
	require.NoError(t, err)
	back.Kill()
	if _, err := compatibility.StartZabkeeper(dir, ports[0], configuration); err == nil ||
		!strings.Contains(err.Error(), "both ZooKeeper and zabkeeper have data here") {
		t.Errorf("after ZooKeeper has run again: %v", err)
	}
	require.NoError(t, os.Remove(dir+"/data/identity"))
	startIn(t, compatibility.StartZabkeeper, dir, ports[0], configuration)
}

// removeBlocks runs the manual's command for the directories that block ZooKeeper's next log.
func removeBlocks(t *testing.T, dir string) {
	t.Helper()
	removed, err := exec.Command("find", dir, "-name", "log.*", "-type", "d", "-print", "-delete").CombinedOutput()
	require.NoError(t, err, string(removed))
	require.Contains(t, string(removed), "version-2/log.")
}

// startIn starts a server that ends with the test.
func startIn(t *testing.T, start func(string, int, compatibility.Configuration) (*compatibility.Server, error),
	dir string, port int, c compatibility.Configuration,
) *compatibility.Server {
	t.Helper()
	s, err := start(dir, port, c)
	require.NoError(t, err)
	t.Cleanup(s.Kill)
	return s
}

// TestReplaceEnsemble replaces the ZooKeepers of an ensemble under load. No acknowledged write is lost, and sessions continue.
func TestReplaceEnsemble(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	for name, singly := range map[string]bool{"all at once": false, "one after the other": true} {
		t.Run(name, func(t *testing.T) {
			forRecentVersions(t, func(t *testing.T, jars string) {
				c := compatibility.Configuration{Host: "127.0.0.2", Jars: jars,
					Logs: !singly, Lines: "initLimit=20\nsyncLimit=10\nsnapCount=300\n"}
				if singly {
					c.Places, c.Flags = compatibility.AnywhereForItself, []string{"--one-by-one=false"}
				}
				replaceEnsemble(t, singly, c)
			})
		})
	}
}

func replaceEnsemble(t *testing.T, singly bool, configuration compatibility.Configuration) {
	dir, ports := t.TempDir(), processes.FreePorts(t, compatibility.EnsemblePorts)
	old, err := compatibility.StartZooKeepers(dir, ports, configuration)
	t.Cleanup(func() { kill(old) })
	require.NoError(t, err)
	new, err := compatibility.Zabkeepers(dir, ports, configuration)
	require.NoError(t, err)
	session := connect(t, addresses(old)...)
	change(t, rand.New(rand.NewPCG(1, 1)), session, 300)
	first, err := session.Create(t.Context(), "/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	require.NoError(t, err)
	writer := startWriter(t, "/write-", addresses(old)...)
	if singly {
		old[0].Kill()
		waiting := startAll(t, new[:1])
		processes.Eventually(t, "the first server waits for another one", func() bool { return new[0].Word("ruok") == "imok" })
		for i := range 100 { // it does not disturb the other two
			_, err := session.Set(t.Context(), "/", nil, client.AnyVersion)
			if err != nil && (i > 0 || !errors.Is(err, client.ErrConnectionLoss)) {
				t.Fatalf("the ZooKeepers do not accept write %d: %v", i, err)
			}
		}
		old[1].Kill()
		await(t, startAll(t, new[1:2]), waiting)
		old[2].Kill()
	} else {
		for _, i := range []int{1, 0, 2} { // the last one has more writes
			time.Sleep(200 * time.Millisecond)
			old[i].Kill()
		}
		await(t, startAll(t, new[:2]))
	}
	await(t, startAll(t, new[2:])) // late, so it joins the cluster of the others
	if _, ok, err := session.Exists(t.Context(), first); !ok || err != nil {
		t.Errorf("the session does not continue: %v", err)
	}
	t.Logf("the longest pause was %d ms", writer.Stop().Milliseconds())
	writer.Check(session)
	processes.Eventually(t, "the late server has a vote", func() bool {
		return slices.ContainsFunc(new, func(s *compatibility.Server) bool {
			return strings.Contains(s.Word("mntr"), "zk_synced_followers\t2\n")
		})
	})
	noDifference(t, "replacing ZooKeeper", new[0].Address, new[2].Address)
	new[1].Kill()
	processes.Eventually(t, "two of three servers accept writes", func() bool {
		_, err := session.Set(t.Context(), "/", nil, client.AnyVersion)
		return err == nil
	})
	kill(new)
	debians := configuration
	debians.Jars = "" // it has a logger
	back, err := compatibility.StartZooKeepers(dir, ports, debians)
	kill(back)
	// Only a founder has the directory, which ZooKeeper meets first.
	if err == nil || !regexp.MustCompile(`Is a directory|Found zabkeeper has taken the place of this ZooKeeper`).MatchString(err.Error()) {
		t.Errorf("ZooKeepers on closed files: %v", err)
	}
	if singly {
		for _, name := range []string{"identity", "meta", "log", "snap"} { // of a founder
			require.NoError(t, os.RemoveAll(fmt.Sprintf("%s/1/data/%s", dir, name)))
		}
		await(t, startAll(t, new))
		processes.Eventually(t, "the server without data has copied it, and has a vote again", func() bool {
			return slices.ContainsFunc(new, func(s *compatibility.Server) bool {
				return strings.Contains(s.Word("mntr"), "zk_synced_followers\t2\n")
			})
		})
		noDifference(t, "losing a directory", new[0].Address, new[2].Address)
		return
	}
	for i := range new { // the way back
		file := fmt.Sprintf("%s/%d/data/version-2/currentEpoch", dir, i+1)
		text, err := os.ReadFile(file)
		number := regexp.MustCompile(`by the\nnumber (\d+)`).FindSubmatch(text)
		if err != nil || number == nil || os.WriteFile(file, number[1], 0o600) != nil {
			t.Fatalf("%s has %s, %v", file, text, err)
		}
	}
	removeBlocks(t, dir)
	back, err = compatibility.StartZooKeepers(dir, ports, configuration)
	t.Cleanup(func() { kill(back) })
	require.NoError(t, err)
	_, err = connect(t, addresses(back)...).Create(t.Context(), "/back", nil, client.CreateOptions{})
	require.NoError(t, err)
	// Later writes may have gone to the new cluster.
	if _, ok, err := connect(t, addresses(back)...).Exists(t.Context(), writer.Acknowledged()[0]); !ok || err != nil {
		t.Errorf("ZooKeeper lacks what it had: %v", err)
	}
	kill(back)
	for i := range new {
		require.NoError(t, os.Remove(fmt.Sprintf("%s/%d/data/identity", dir, i+1)))
	}
	await(t, startAll(t, new)) // replacing it a second time
	if _, ok, err := connect(t, addresses(new)...).Exists(t.Context(), writer.Acknowledged()[0]); !ok || err != nil {
		t.Errorf("after replacing ZooKeeper again: %v", err)
	}
}

// startWriter returns when a first write is acknowledged.
func startWriter(t *testing.T, prefix string, servers ...string) *writes.Writer {
	t.Helper()
	w := writes.Start(t, connect(t, servers...), prefix, 0)
	w.Await(1)
	return w
}

// startAll starts servers that wait for each other. The channel has the results.
func startAll(t *testing.T, servers []*compatibility.Server) <-chan error {
	t.Helper()
	results := make(chan error, len(servers))
	var all sync.WaitGroup
	for _, s := range servers {
		t.Cleanup(func() { s.Kill() })
		all.Go(func() { results <- s.Start() })
	}
	go func() { all.Wait(); close(results) }()
	return results
}

func await(t *testing.T, started ...<-chan error) {
	t.Helper()
	for _, results := range started {
		for err := range results {
			require.NoError(t, err)
		}
	}
}
