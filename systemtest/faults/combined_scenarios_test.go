//go:build linux

package faults

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	superLogin  = "digest:super:secret"
	superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4="
)

func combinedScenarios() []scenario {
	// Snapshots are frequent, so that servers that were away get one.
	settings := fmt.Sprintf("super_digest = %q\ntree_bytes_max = %d\nsnapshot_count = 10000\nsegment_bytes = 4194304\n",
		superDigest, treeBytesMax)
	settings += "tls.unified = true\n" // the checks connect without TLS
	return []scenario{
		{number: 30, name: "backups, TLS, limits and members at once", voters: 3, spares: 2, link: cuttable,
			settings: settings, change: useTLSAndLittleMemory, long: true, run: everythingAtOnce},
	}
}

// fault is the run function of another scenario.
type fault struct {
	name string
	run  func(*fixture)
}

// faultsDuring are injected during an operation. They demand nothing but a leader, because the members may be changing.
var faultsDuring = []fault{
	{"kills of the leader", killLeader},
	{"kills of any server", killAny},
	{"pauses of the leader", stopLeader},
	{"isolation of the leader", isolateLeader},
	{"one-way cuts", oneWay},
	{"a blocked leader_port", leaderPortBlocked},
}

// faultsBetween are injected between operations. They expect all servers to serve, and most of them forbid needless elections.
var faultsBetween = []fault{
	{"kills of all servers", killAll},
	{"a rolling restart", rollingRestart},
	{"wiped servers", wipedDirectories},
	{"a flapping link", flapping},
	{"partitions", partialPartitions},
}

// operator runs the operations of scenario 30 from the clients' machine, as the super user.
type operator struct {
	*fixture
	session *client.Client
	backups string // the folder
	backup  *process.Process
	full    bool // a client has filled the tree
}

// everythingAtOnce plays rounds of all operations, in random order. Each round has a load of its own, so that the memory and time for
// its check do not grow with the duration.
func everythingAtOnce(f *fixture) {
	o := &operator{fixture: f, backups: f.TempDir()}
	o.session = processes.Connect(f, client.Options{Servers: f.cluster.Addresses(), SessionTimeout: 40 * time.Second})
	o.startBackup()
	f.Cleanup(o.endBackup)
	f.afterCheck = o.compareWithBackup
	operations := []func(){o.growOrShrink, o.demoteAndPromote, o.fillOrFree, o.renewCertificates, o.restartBackup}
	for {
		for _, i := range f.random.Perm(len(operations)) {
			operations[i]()
			f.cluster.AwaitServing(f.cluster.Servers...)
			o.injectFault(faultsBetween, "no operation", 6*time.Second)
			f.cluster.AwaitServing(f.cluster.Servers...)
		}
		if f.timeIsUp() || f.Failed() {
			return
		}
		f.check(f.stopLoad())
		if f.Failed() {
			f.FailNow()
		}
		o.deleteLoad()
		f.startLoad()
	}
}

// injectFault injects one of these faults for a random time, up to the longest. The fault completes its last repetition.
func (o *operator) injectFault(faults []fault, during string, longest time.Duration) {
	o.Helper()
	chosen := faults[o.random.IntN(len(faults))]
	o.Logf("%s %d servers, full tree: %v; %s during %s", time.Now().UTC().Format(time.TimeOnly), len(o.cluster.Servers), o.full,
		chosen.name, during)
	end := o.deadline
	o.deadline = time.Now().Add(longest/3 + time.Duration(o.random.Int64N(int64(longest*2/3))))
	chosen.run(o.fixture)
	o.deadline = end
}

// underFault does work while a fault strikes, and returns its error. The work runs in another goroutine.
func (o *operator) underFault(what string, work func() error) error {
	o.Helper()
	delay := time.Duration(o.random.Int64N(int64(time.Second)))
	done := make(chan error, 1)
	time.AfterFunc(delay, func() { done <- work() })
	o.injectFault(faultsDuring, what, 3*time.Second)
	return <-done
}

// command returns a command of the program, with the servers' present addresses and the operator's credentials.
func (o *operator) command(args ...string) []string {
	return slices.Concat(args, o.credentials(), []string{"--server", strings.Join(clientAddresses(o.cluster.Servers), ",")})
}

// runUntilAchieved runs a command under a fault. If the command reports success, it must have had its effect. Otherwise it is repeated.
func (o *operator) runUntilAchieved(achieved func() bool, args ...string) {
	o.Helper()
	what := strings.Join(args, " ")
	command := o.command(args...)
	run := func() error {
		_, err := processes.Run(command...)
		return err
	}
	err := o.underFault(what, run)
	for deadline := time.Now().Add(time.Minute); !achieved(); err = run() {
		if err == nil {
			o.Fatalf("%s reported success, but had no effect", what)
		}
		if time.Now().After(deadline) {
			o.Fatalf("a minute after the fault, the command still fails: %v", err)
		}
		o.Logf("repeating a command that failed: %v", err)
		o.pause(time.Second, time.Second)
	}
}

// retry repeats a harmless step until it works, because the cluster may still be recovering from a fault.
func (o *operator) retry(what string, step func() error) {
	o.Helper()
	deadline := time.Now().Add(time.Minute)
	for err := step(); err != nil; err = step() {
		if time.Now().After(deadline) {
			o.Fatalf("%s still fails after a minute: %v", what, err)
		}
		o.pause(200*time.Millisecond, 200*time.Millisecond)
	}
}

// children returns the present children of a znode.
func (o *operator) children(path string) (names []string) {
	o.Helper()
	o.retry("listing "+path, func() (err error) {
		names, _, err = o.session.Linearizable().Children(o.Context(), path)
		return err
	})
	return names
}

// deleteLoad deletes the znodes of a load that has been checked. Otherwise the loads alone would fill the tree.
func (o *operator) deleteLoad() {
	o.Helper()
	for _, name := range o.children("/") {
		if !strings.HasPrefix(name, "history-") {
			continue
		}
		_, err := processes.Run(o.command("deleteall", "/"+name)...)
		require.NoError(o, err)
	}
}
