package migration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// smallJava lets several ensembles run on a small machine.
var smallJava = append([]string{"-Xmx128m"}, quickJava...)

// hosts are the machines of an ensemble. Each runs ZooKeeper or zabkeeper, with the same zoo.cfg and files.
type hosts struct {
	t        *testing.T
	dir      string // has a folder for each machine
	old, new []*compatibility.Server
	running  []*compatibility.Server // what runs on each machine; only the test's own goroutine changes it
	locks    []sync.Mutex            // for each machine; held while its program ends and starts
	graceful bool                    // programs end on SIGTERM, and not on kill -9
	failures sync.WaitGroup
}

// newHosts starts ZooKeepers that have a tree with this number of znodes.
func newHosts(t *testing.T, znodes int, configuration compatibility.Configuration) *hosts {
	t.Helper()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	size := max(len(configuration.Numbers), compatibility.EnsembleSize)
	dir, ports := t.TempDir(), processes.FreePorts(t, 3*size)
	for i, m := range configuration.Machines {
		copy(ports[3*i:], []int{m.Ports[2], m.Ports[0], m.Ports[1]})
	}
	for i := range size {
		if znodes == 0 {
			break
		}
		require.NoError(t, zkfiles.CreateDataDir(fmt.Sprintf("%s/%d/data", dir, i+1), largeTree(znodes)))
	}
	configuration.StartTime = 3 * time.Minute // reading a large tree takes long on a busy machine
	if configuration.Java = smallJava; znodes > 100_000 {
		configuration.Java = []string{"-Xmx1500m"}
	}
	configuration.Lines += fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxSessionTimeout=%d\n", sessionTimeout.Milliseconds())
	old, err := compatibility.StartZooKeepers(dir, ports, configuration)
	p := &hosts{t: t, dir: dir, old: old, running: slices.Clone(old), locks: make([]sync.Mutex, size)}
	t.Cleanup(func() { p.failures.Wait(); kill(p.old); kill(p.new) })
	if err == nil {
		p.new, err = compatibility.Zabkeepers(dir, ports, configuration)
	}
	require.NoError(t, err)
	return p
}

// checkFiles reads ZooKeeper's files on machine i.
func (p *hosts) checkFiles(i int) (zkfiles.LoadSummary, error) {
	directory, err := zkfiles.Find(fmt.Sprintf("%s/%d/data", p.dir, i+1), fmt.Sprintf("%s/%d/logs", p.dir, i+1))
	if err != nil {
		return zkfiles.LoadSummary{}, err
	}
	directory.WithoutLog = true
	return directory.Verify()
}

// swap replaces the program on machine i by the other one, and waits until that serves.
func (p *hosts) swap(i int) {
	p.t.Helper()
	to := p.new[i]
	if p.running[i] == to {
		to = p.old[i]
	}
	began := time.Now()
	if err := p.run(i, to); err != nil {
		p.t.Fatalf("server %d: %v", i+1, err)
	}
	processes.Within(p.t, 3*time.Minute, fmt.Sprintf("server %d serves", i+1), func() bool {
		p.locks[i].Lock()
		defer p.locks[i].Unlock()
		if to.Ended() {
			p.t.Fatalf("server %d, %s, ended: %s", i+1, to.Name, to.LogTail())
		}
		return processes.Status(to.Address, "Mode") != ""
	})
	p.t.Logf("server %d runs %s, after %d ms", i+1, to.Name, time.Since(began).Milliseconds())
}

// run ends the program on machine i, and starts another one there.
func (p *hosts) run(i int, s *compatibility.Server) error {
	p.locks[i].Lock()
	defer p.locks[i].Unlock()
	if p.graceful {
		p.running[i].End(time.Minute)
	} else {
		p.running[i].Kill()
	}
	if p.running[i] == p.old[i] {
		p.completeLog(i)
	}
	p.running[i] = s
	return s.Launch()
}

// completeLog does what the manual says if the ZooKeeper on machine i was stopped while it was catching up with its leader.
func (p *hosts) completeLog(i int) {
	p.t.Helper()
	if _, err := p.checkFiles(i); !errors.Is(err, zkfiles.ErrMissing) {
		return
	}
	p.t.Logf("ZooKeeper %d was still catching up, so it runs again", i+1)
	require.NoError(p.t, p.old[i].Start())
	processes.Eventually(p.t, "ZooKeeper's log is complete", func() bool {
		_, err := p.checkFiles(i)
		return err == nil
	})
	p.old[i].Kill()
}

// leader returns the index of the ZooKeeper that leads.
func (p *hosts) leader() int {
	p.t.Helper()
	leads := -1
	processes.Eventually(p.t, "a ZooKeeper leads", func() bool {
		for i, s := range p.old {
			if !s.Ended() && processes.Status(s.Address, "Mode") == "leader" {
				leads = i
				return true
			}
		}
		return false
	})
	return leads
}

// TestReplaceOneByOne replaces the ZooKeepers of a running ensemble one after the other, and puts one back on the way. No
// acknowledged write is lost, and sessions continue.
func TestReplaceOneByOne(t *testing.T) {
	t.Parallel()
	forRecentVersions(t, replaceOneByOne)
}

func replaceOneByOne(t *testing.T, jars string) {
	hosts := newHosts(t, 0, compatibility.Configuration{Jars: jars, Logs: true, Lines: "snapCount=300\n",
		Flags: []string{"--log-level", "info"}, Host: "0.0.0.0", Places: compatibility.AnywhereForItself})
	session := connect(t, addresses(hosts.old)...)
	change(t, rand.New(rand.NewPCG(1, 1)), session, 300)
	first, err := session.Create(t.Context(), "/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	require.NoError(t, err)
	leader := hosts.leader()
	replaced, other := (leader+1)%3, (leader+2)%3
	writers := hosts.putBack(replaced, other)
	noDifference(t, "putting ZooKeeper back", hosts.old[leader].Address, hosts.old[replaced].Address)

	writer := startWriter(t, "/write-", addresses(hosts.old)...)
	hosts.swap(replaced)
	hosts.swap(other)
	hosts.swap(leader)
	t.Logf("the longest pause was %d ms", writer.Stop().Milliseconds())
	if _, ok, err := session.Exists(t.Context(), first); !ok || err != nil {
		t.Errorf("the session does not continue: %v", err)
	}
	for _, w := range append(writers, writer) {
		w.Check(session)
	}
	noDifference(t, "replacing all", hosts.new[leader].Address, hosts.new[replaced].Address)
}

// TestReplaceOldVersion does the same with ZooKeeper 3.4, whose clients have fewer requests.
func TestReplaceOldVersion(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 0, compatibility.Configuration{Jars: jars(t, oldestZooKeeper), Places: compatibility.SamePorts,
		Lines: "snapCount=300\n"})
	load := startLoads(t, addresses(hosts.old), []string{"kazoo", "/usr/bin/python3", "kazoo_load.py"})[0]
	leader := hosts.leader()
	replaced, other := (leader+1)%3, (leader+2)%3
	hosts.swap(replaced)
	if out, err := processes.Run("status", hosts.new[replaced].Address); err != nil {
		t.Errorf("a replaced server does not know who leads: %v\n%s", err, out)
	}
	hosts.old[other].Kill()
	t.Log("with the leader and zabkeeper:", load.pause(t))
	hosts.old[leader].Kill() // the other one lacks what was written since, and gets it from zabkeeper
	for _, i := range []int{other, leader} {
		require.NoError(t, hosts.old[i].Start())
	}
	t.Log("after a failure of the leader:", load.pause(t))
	for _, i := range []int{replaced, replaced, other, leader} {
		hosts.swap(i)
	}
	t.Log(load.pause(t))
	load.stop(t)
	noDifference(t, "replacing all", hosts.new[leader].Address, hosts.new[replaced].Address)
}

// putBack replaces a server under load, lets the leader and it continue alone for a moment, and puts ZooKeeper back. It returns
// the writers, which have stopped.
func (p *hosts) putBack(replaced, other int) []*writes.Writer {
	p.t.Helper()
	throughout := startWriter(p.t, "/throughout-", addresses(p.old)...)
	p.swap(replaced)
	processes.Eventually(p.t, "the new follower writes a snapshot for ZooKeeper", func() bool {
		return strings.Contains(p.new[replaced].LogTail(), "wrote a snapshot for ZooKeeper")
	})
	p.old[other].Kill()
	// The new follower passes these writes on, and the leader must count its votes.
	alone := startWriter(p.t, "/alone-", p.new[replaced].Address)
	alone.Stop()
	require.NoError(p.t, p.old[other].Start())
	p.swap(replaced)
	p.t.Logf("the longest pause was %d ms", throughout.Stop().Milliseconds())
	return []*writes.Writer{throughout, alone}
}
