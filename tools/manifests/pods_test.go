package manifests

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// apiFailures is enough to outlast the pause before ending pods first ask the API, in which only the leader asks.
const apiFailures = 10

// deployment is a release of the chart, with a client that writes through the service.
type deployment struct {
	*fakeKubernetes
	session      *client.Client
	acknowledged []string
}

// TestPods stages the failures of Kubernetes that a real cluster does not produce on request. The client keeps its session and its
// writes. 'make kubernetes' follows the manual on a real cluster.
func TestPods(t *testing.T) {
	network.Need(t)
	d := &deployment{fakeKubernetes: newFakeKubernetes(t, "production")}
	d.upgrade("replicas=1")
	d.session = processes.Connect(t, client.Options{Servers: []string{"127.0.0.1:1"}, Dialer: d.dialService, SessionTimeout: 40 * time.Second})
	d.write()
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"three replicas", func() { d.upgrade("replicas=3") }},
		{"an update while a pod is down", d.updateWithoutAPod},
		{"cached names", d.replaceWithCachedNames},
		{"one replica, while the API fails", func() { d.failures.Store(apiFailures); d.upgrade("replicas=1") }},
	} {
		t.Log(step.name)
		step.do()
		d.write()
	}
	for _, path := range d.acknowledged {
		_, _, err := d.session.Get(t.Context(), path)
		require.NoError(t, err, path)
	}
}

// write waits until the cluster has acknowledged a new znode. It fails the test if the session has expired.
func (d *deployment) write() {
	d.t.Helper()
	processes.Eventually(d.t, "a write is acknowledged", func() bool {
		path, err := d.session.Create(d.t.Context(), "/load-", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
		if errors.Is(err, client.ErrConnectionLoss) {
			return false
		}
		require.NoError(d.t, err)
		d.acknowledged = append(d.acknowledged, path)
		return true
	})
}

// terminateNeededPod terminates a pod that the cluster cannot do without. Its server must say so, and writes must go on.
func (d *deployment) terminateNeededPod(i int, why string) {
	d.t.Helper()
	p := d.pod(i)
	p.terminate()
	require.NoError(d.t, p.Await(d.t.Context(), time.Minute, func() bool { return strings.Contains(p.LogTail(), why) }))
	d.write()
}

// recreate waits until a pod has ended, and starts the next one.
func (d *deployment) recreate(i int) {
	d.t.Helper()
	d.delete(i)
	d.create(i)
	d.awaitReady(i)
}

func (d *deployment) updateWithoutAPod() {
	d.delete(0)
	d.terminateNeededPod(2, "no quorum would remain")
	d.create(0)
	d.recreate(2)
}

// replaceWithCachedNames replaces a follower and then the leader, while the third pod still has the follower's old address.
func (d *deployment) replaceWithCachedNames() {
	leader := -1
	processes.Eventually(d.t, "all servers follow one leader", func() bool {
		out, _ := d.exec(0, "status")
		for line := range strings.Lines(out) {
			if f := strings.Fields(line); len(f) > 2 && f[2] == "leader" {
				number, _ := strconv.Atoi(f[0])
				leader = number - 1
			}
		}
		return leader >= 0 && strings.Count(out, " follower ") == 2
	})
	follower, third := (leader+1)%3, d.pod((leader+2)%3)
	third.cachesNames = true
	d.delete(follower)
	d.addressIndexes[follower] = spareAddress
	d.create(follower)
	d.awaitReady(follower)
	d.terminateNeededPod(leader, "do not reach each other")
	third.cachesNames = false
	d.refresh()
	d.recreate(leader)
}
