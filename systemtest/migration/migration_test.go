// Package migration tests migrations from ZooKeeper to zabkeeper and back with real servers.
package migration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "3") // the tests mostly wait
	longtests.MarkPackage(m)
	processes.Main(m)
}

// quickJava makes a JVM start faster, at the cost of some speed later.
var quickJava = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

// sessionTimeout is long enough for a busy machine on which two of three servers start again. The programs in other languages have the same.
const sessionTimeout = time.Minute

// connect returns a client that is logged in as the super user.
func connect(t *testing.T, servers ...string) *client.Client {
	t.Helper()
	return dial(t, client.Options{Servers: servers, SessionTimeout: sessionTimeout})
}

// connectTo returns a client that always connects to the current address in at.
func connectTo(t *testing.T, at *atomic.Pointer[string]) *client.Client {
	t.Helper()
	return dial(t, client.Options{Servers: []string{"anywhere:1"}, SessionTimeout: longSessionTimeout,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return client.DefaultDialer(ctx, network, *at.Load())
		}})
}

func dial(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	k := processes.Connect(t, o)
	// A cluster closes all connections when a copy begins.
	require.NoError(t, retryOnConnectionLoss(t, func(ctx context.Context) error { return k.AddAuth(ctx, "digest", []byte(compatibility.SuperPassword)) }))
	return k
}

// retryOnConnectionLoss repeats a request while connections break.
func retryOnConnectionLoss(t *testing.T, request func(context.Context) error) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), sessionTimeout)
	defer cancel()
	for {
		if err := request(ctx); !errors.Is(err, client.ErrConnectionLoss) || ctx.Err() != nil {
			return err
		}
	}
}

// acceptsWrites changes a znode through a server that may not have applied the takeover yet, at which it closes all connections.
func acceptsWrites(t *testing.T, k *client.Client, path string) {
	t.Helper()
	err := retryOnConnectionLoss(t, func(ctx context.Context) error {
		_, err := k.Set(ctx, path, []byte("new"), client.AnyVersion)
		return err
	})
	if err != nil {
		t.Errorf("the cluster has taken over, but lacks a znode or accepts no writes: %v", err)
	}
}

// change runs random operations that ZooKeeper also has. There are only a few paths, so nodes are often created and
// deleted.
func change(t *testing.T, r *rand.Rand, session *client.Client, steps int) {
	t.Helper()
	modes := []client.CreateMode{client.ModePersistent, client.ModeEphemeral, client.ModePersistentSequential,
		client.ModeEphemeralSequential, client.ModeContainer, client.ModeTTL}
	for i := range steps {
		path := fmt.Sprintf("/%c", 'a'+r.IntN(6))
		for r.IntN(3) > 0 && len(path) < 10 {
			path += fmt.Sprintf("/%c", 'a'+r.IntN(4))
		}
		switch r.IntN(9) {
		case 0, 1, 2, 3:
			o := client.CreateOptions{Mode: modes[r.IntN(len(modes))]}
			if o.Mode == client.ModeTTL {
				o.TTL = time.Hour
			}
			_, _ = session.Create(t.Context(), path, []byte(strings.Repeat("x", r.IntN(200))), o)
		case 4, 5:
			_ = session.Delete(t.Context(), path, client.AnyVersion)
		case 6:
			_, _ = session.Set(t.Context(), path, fmt.Append(nil, i), client.AnyVersion)
		case 7:
			id := client.ID{Scheme: "digest", ID: fmt.Sprintf("user%d:hash", r.IntN(3))}
			_, _ = session.SetACL(t.Context(), path, []client.ACL{{Perms: client.PermAll, ID: id}}, client.AnyVersion)
		case 8:
			quota := "/zookeeper/quota" + path[:2]
			_, _ = session.Create(t.Context(), quota, nil, client.CreateOptions{})
			limits := fmt.Appendf(nil, "count=%d,bytes=-1", 50+i)
			if _, err := session.Create(t.Context(), quota+"/zookeeper_limits", limits, client.CreateOptions{}); err != nil {
				_ = session.Delete(t.Context(), quota+"/zookeeper_limits", client.AnyVersion)
			}
		}
		if r.IntN(20) == 0 {
			var ops client.Ops
			ops.Create(fmt.Sprintf("/m%d", i), []byte("multi"), client.CreateOptions{})
			ops.Set("/", []byte(fmt.Sprint(i)), client.AnyVersion)
			_, _ = session.Multi(t.Context(), &ops)
		}
	}
}

// newCluster starts three zabkeeper servers with the same super user as the ZooKeeper servers. Neither side removes
// empty containers, so the tests can compare them.
func newCluster(t *testing.T) *processes.Cluster {
	t.Helper()
	return processes.NewWith(t, 3, clusterSettings)
}

const clusterSettings = "super_digest = \"super:lK75jTNcA+U9vtVEw5vB51mj/w4=\"\n" +
	"extended_types = true\nreap_interval = \"0s\"\n" +
	"advertise_client_addresses = true\n" // Curator follows a move back only with this

// checkSameTrees reports an error for every znode that differs between two clusters, including zxids, times and versions.
func checkSameTrees(t *testing.T, a, b *client.Client) {
	t.Helper()
	nodes := 0
	c := migration.Comparison{A: a, B: b, Numbers: true, Compared: func(n int) { nodes = n }}
	err := c.Run(t.Context(), func(d migration.Difference) error {
		t.Errorf("%s: %s", d.Path, d.What)
		return nil
	})
	require.NoError(t, err)
	t.Logf("%d nodes compared", nodes)
}

// newEnsemble starts three ZooKeeper servers. If version is "", they have Debian's version.
func newEnsemble(t *testing.T, version string) []*compatibility.Server {
	t.Helper()
	return newEnsembleIn(t, t.TempDir(), version)
}

func newEnsembleIn(t *testing.T, dir, version string) []*compatibility.Server {
	t.Helper()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	old, err := compatibility.StartZooKeepers(dir, processes.FreePorts(t, compatibility.EnsemblePorts),
		compatibility.Configuration{Lines: "initLimit=20\nsyncLimit=10\nreconfigEnabled=true\n",
			Host: "127.0.0.2", // clients cannot reach servers that only listen on 127.0.0.1
			Jars: jars(t, version)})
	t.Cleanup(func() { kill(old) })
	require.NoError(t, err)
	return old
}

// leaderOf returns the ZooKeeper server that leads, or nil.
func leaderOf(servers []*compatibility.Server) *compatibility.Server {
	for _, s := range servers {
		if processes.Status(s.Address, "Mode") == "leader" {
			return s
		}
	}
	return nil
}

// jars returns the class path of a ZooKeeper version from Maven, or "" for Debian's.
func jars(t *testing.T, version string) string {
	t.Helper()
	if version == "" {
		return ""
	}
	return processes.ZooKeeperFromMaven(t, version)
}

// forRecentVersions runs a test with the newest ZooKeeper, and without -short also with the one before it.
func forRecentVersions(t *testing.T, test func(t *testing.T, jars string)) {
	t.Helper()
	for _, version := range []string{processes.NewestZooKeeper, previousZooKeeper} {
		t.Run(version, func(t *testing.T) {
			if testing.Short() && version == previousZooKeeper {
				t.Skip("only in the full tier")
			}
			test(t, jars(t, version))
		})
	}
}

func kill(servers []*compatibility.Server) {
	for _, s := range servers {
		s.Kill()
	}
}

func addresses(servers []*compatibility.Server) (list []string) {
	for _, s := range servers {
		list = append(list, s.Address)
	}
	return list
}

// TestFollow checks that the copy of a live ensemble stays exact while leaders of both sides are killed, and that the
// copy can take over when the ensemble has ended.
func TestFollow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old, new := newEnsembleIn(t, dir, ""), newCluster(t)
	session := connect(t, addresses(old)...)
	r := rand.New(rand.NewPCG(2, 2))
	change(t, r, session, 500)
	follow := exec.CommandContext(t.Context(), processes.Binary, "follow",
		strings.Join(addresses(old), ","), strings.Join(new.Addresses(), ","))
	var out strings.Builder
	follow.Stdout, follow.Stderr = &out, &out
	require.NoError(t, follow.Start())
	t.Cleanup(func() { _ = follow.Process.Kill() })
	feed := exec.Command(processes.Binary, "follow", "--json", addresses(old)[0])
	feedFile, err := os.Create(filepath.Join(t.TempDir(), "feed"))
	require.NoError(t, err)
	defer feedFile.Close()
	feed.Stdout = feedFile
	require.NoError(t, feed.Start())
	t.Cleanup(func() { _ = feed.Process.Kill() })
	for round := range 2 {
		change(t, r, session, 500)
		if round%2 == 0 {
			if leader := leaderOf(old); leader != nil {
				leader.Kill()
				change(t, r, session, 200)
				require.NoError(t, leader.Start())
			}
		} else {
			leader := new.AwaitLeader()
			leader.Kill()
			change(t, r, session, 200)
			new.Start(leader)
		}
	}
	copied := connect(t, new.Addresses()...)
	last, err := session.Create(t.Context(), "/last", nil, client.CreateOptions{})
	require.NoError(t, err)
	processes.Eventually(t, "the copy is up to date", func() bool {
		_, ok, err := copied.Exists(t.Context(), last)
		return err == nil && ok
	})
	checkSameTrees(t, session, copied)
	timesInFeed := func() int {
		text, _ := os.ReadFile(feedFile.Name()) // otherwise, it has nothing
		return strings.Count(string(text), `"path":"/last"`)
	}
	processes.Eventually(t, "the feed has the last write", func() bool { return timesInFeed() > 0 })
	_ = feed.Process.Signal(os.Interrupt)
	if err := feed.Wait(); err != nil || timesInFeed() != 1 {
		t.Errorf("the feed has the last write %d times, and ended with the error %v", timesInFeed(), err)
	}
	if _, err := copied.Create(t.Context(), "/own", nil, client.CreateOptions{}); !errors.Is(err, client.ErrNotReadOnly) {
		t.Errorf("a write to the copy: %v", err)
	}
	_ = follow.Process.Signal(os.Interrupt)
	if err := follow.Wait(); err != nil {
		t.Errorf("follow: %v", err)
	}
	t.Logf("%s", out.String())

	change(t, r, session, 100)
	last, err = session.Create(t.Context(), "/very-last", nil, client.CreateOptions{})
	require.NoError(t, err)
	kill(old)
	finish := []string{"migrate", "--finish", filepath.Join(newest(t, dir), "data"), strings.Join(new.Addresses(), ",")}
	if out, err := processes.Run(finish...); err == nil || !strings.Contains(out, "later writes would be lost") {
		t.Fatalf("without a confirmation: %v\n%s", err, out)
	}
	finish = append(finish, "--ensemble-stopped")
	if out, err := processes.Run(finish...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	acceptsWrites(t, copied, last)
	if out, err := processes.Run(finish...); err == nil || !strings.Contains(out, "already taken over") {
		t.Errorf("--finish again: %v\n%s", err, out)
	}
}
