// Package applications runs programs that need a ZooKeeper, such as Kafka, with three zabkeepers and with three ZooKeepers.
//
// Each program does its ordinary work while the coordination servers fail: the leader is killed, and then all servers are
// restarted, one after the other. At the end everything that the program has acknowledged must be there. The programs are
// those of versions.txt, which are downloaded. Only -applications runs them, because that takes minutes.
package applications

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var chosenApplications = flag.String("applications", "", "run these programs of versions.txt, separated by commas, or 'all'")

// table has a line for each program and kind of servers. It is printed last.
var table = tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)

const noFigures = "\t\t\t\t" // the empty last columns of a line without results

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m, func() { _ = table.Flush() })
}

const chroot = "/application"

// work is what an application does.
type work interface {
	// step does something that needs the coordination servers. It returns when the application has acknowledged it.
	step(n int) error
	// check looks for the results of all steps before n, and describes them.
	check(n int) (string, error)
}

// application is a program of versions.txt.
type application struct {
	name             string
	stepsAfterChange int // how many steps follow each change of the servers
	// start starts the application. jars is its class path, or the directory of its Python programs; servers is its connect string.
	start  func(t *testing.T, jars, servers string) work
	secure bool // the servers demand TLS and a login
	chroot bool // its connect string ends with a path
}

var applications = []application{
	{name: "Kafka", stepsAfterChange: 10, start: startKafka},
	{name: "Kafka-TLS", stepsAfterChange: 10, start: startSecureKafka, secure: true},
	{name: "SolrCloud", stepsAfterChange: 10, start: startSolr, chroot: true},
	{name: "HDFS", stepsAfterChange: 2, start: startHDFS}, // a step takes seconds
	{name: "BookKeeper", stepsAfterChange: 10, start: startBookKeeper},
	{name: "HBase", stepsAfterChange: 2, start: startHBase}, // a step takes seconds
	{name: "Flink", stepsAfterChange: 10, start: startFlink, chroot: true},
	{name: "Pulsar", stepsAfterChange: 10, start: startPulsar, chroot: true},
	{name: "Helix", stepsAfterChange: 10, start: startHelix},
	{name: "Dubbo", stepsAfterChange: 10, start: startDubbo},
	{name: "Patroni", stepsAfterChange: 2, start: startPatroni}, // a step takes seconds
	{name: "tooz", stepsAfterChange: 10, start: startTooz},
	{name: "ClickHouse", stepsAfterChange: 10, start: startClickHouse},
	{name: "Celery", stepsAfterChange: 10, start: startCelery},
}

// TestApplications runs each program with both kinds of servers. docs/migrate/compatibility.md lists the programs. With -short, it runs
// them with zabkeeper alone, and for fewer steps.
func TestApplications(t *testing.T) {
	if *chosenApplications == "" {
		t.Skip("takes minutes and downloads programs; 'make applications' runs them")
	}
	names := strings.Split(*chosenApplications, ",")
	for _, name := range names {
		if name != "all" && name != "Teams" && !slices.ContainsFunc(applications, func(a application) bool { return a.name == name }) {
			t.Errorf("no application is called %q", name)
		}
	}
	kinds := []string{compatibility.Zabkeeper}
	if !testing.Short() {
		kinds = append(kinds, compatibility.ZooKeeper)
	}
	credentialsDir = newCredentials(t)
	fmt.Fprintln(table, "PROGRAM\tSERVERS\tRESULT\tMEMORY OF A SERVER\tLONGEST STEP\tLEADER KILLED\tROLLING RESTART")
	for _, a := range applications {
		if *chosenApplications != "all" && !slices.Contains(names, a.name) {
			t.Run(a.name, func(t *testing.T) { t.Skipf("'make applications ONLY=%s' runs it", a.name) })
			continue
		}
		installed, version, err := install(a.name)
		if err != nil {
			t.Error(err)
			fmt.Fprintf(table, "%s %s\t\tNOT INSTALLED%s\n", a.name, version, noFigures)
			continue
		}
		if testing.Short() {
			a.stepsAfterChange = min(a.stepsAfterChange, 2)
		}
		for _, kind := range kinds {
			var result string
			ok := t.Run(a.name+"/"+kind, func(t *testing.T) {
				servers, addresses := ensemble(t, kind, a.secure)
				if a.chroot {
					processes.Must(t, processes.Binary, "create", chroot, "--server", addresses)
					addresses += chroot
				}
				r := &run{T: t, servers: servers, stepsAfterChange: a.stepsAfterChange, work: a.start(t, installed, addresses)}
				result = r.runScenario()
			})
			switch {
			case !ok:
				result = "FAILED" + noFigures
			case result == "":
				result = "NOT RUN" + noFigures // a program is missing
			}
			fmt.Fprintf(table, "%s %s\t%s\t%s\n", a.name, version, kind, result)
		}
	}
}

// TestDownload only fetches the chosen programs, so that TestApplications need not wait for that.
func TestDownload(t *testing.T) {
	for name := range strings.SplitSeq(*chosenApplications, ",") {
		if name == "" || name == "all" {
			t.Skip("only downloads programs; systemtest/download.sh runs it")
		}
		_, _, err := install(name)
		assert.NoError(t, err)
	}
}

// ensemble starts three servers, and returns their addresses for the application.
func ensemble(t *testing.T, kind string, secure bool) (servers []*compatibility.Server, addresses string) {
	t.Helper()
	c := compatibility.Configuration{
		Lines: timeouts.Real + "tickTime=2000\ninitLimit=10\nsyncLimit=5\n",
		Java:  []string{"-Xmx1000m"}, // as zkServer.sh
	}
	if secure {
		addresses = demandLogin(t, &c)
		return compatibility.NewEnsemble(t, kind, c), addresses
	}
	c.Places = compatibility.SamePorts // the classic server lines, without ports for clients
	servers = compatibility.NewEnsemble(t, kind, c)
	for _, s := range servers {
		addresses += "," + s.Address
	}
	return servers, addresses[1:]
}

// install fetches a program of versions.txt. It returns its class path, or the directory of its Python programs, and its version.
func install(name string) (where, version string, err error) {
	text, err := os.ReadFile("versions.txt")
	if err != nil {
		return "", "", err
	}
	for line := range strings.Lines(string(text)) {
		artifacts := strings.Fields(line)
		if len(artifacts) < 2 || artifacts[0] != name {
			continue
		}
		if _, version, ok := strings.Cut(artifacts[1], "=="); ok {
			where, err = installPython(name, artifacts[1:])
			return where, version, err
		}
		version = artifacts[1][strings.LastIndex(artifacts[1], ":")+1:]
		out, err := exec.Command("../maven_jars.sh", artifacts[1:]...).Output()
		if failed := new(exec.ExitError); errors.As(err, &failed) {
			err = fmt.Errorf("fetch %s: %w\n%s", name, err, failed.Stderr)
		}
		return strings.TrimSpace(string(out)), version, err
	}
	return "", "", fmt.Errorf("versions.txt has no %s", name)
}

// run is one application at work while its coordination servers fail.
type run struct {
	*testing.T
	servers          []*compatibility.Server
	work             work
	stepsAfterChange int // how many steps follow each change of the servers
	steps            int
	memory           int64 // the highest resident memory of any coordination server, in bytes
}

// runScenario kills the leader and restarts all servers, and returns the last columns of the table.
func (r *run) runScenario() string {
	before := r.during(func() {})
	var leader *compatibility.Server
	killed := r.during(func() {
		processes.Eventually(r.T, "a server leads", func() bool {
			i := slices.IndexFunc(r.servers, func(s *compatibility.Server) bool { return processes.Status(s.Address, "Mode") == "leader" })
			leader = r.servers[max(i, 0)]
			return i >= 0
		})
		leader.Kill()
	})
	restarted := r.during(func() { r.startServer(leader) })
	for _, s := range r.servers {
		restarted = max(restarted, r.during(func() {
			s.End(10 * time.Second)
			r.startServer(s)
		}))
	}
	found, err := r.work.check(r.steps)
	if err != nil {
		r.Fatalf("after %d steps: %v", r.steps, err)
	}
	return fmt.Sprintf("%s\t%d MiB\t%.1f s\t%.1f s\t%.1f s", found, r.memory>>20, before.Seconds(), killed.Seconds(), restarted.Seconds())
}

func (r *run) startServer(s *compatibility.Server) {
	r.Helper()
	require.NoError(r, s.Start())
}

// during does something to the servers while the application works. The application goes on for some more steps. It
// returns how long the longest step took.
func (r *run) during(change func()) time.Duration {
	r.Helper()
	var changed atomic.Bool
	var longest time.Duration
	worked := make(chan error, 1)
	go func() {
		for stepsAfter := 0; stepsAfter < r.stepsAfterChange; r.steps++ {
			if changed.Load() {
				stepsAfter++
			}
			begin := time.Now()
			if err := r.work.step(r.steps); err != nil {
				worked <- fmt.Errorf("step %d: %w", r.steps, err)
				return
			}
			longest = max(longest, time.Since(begin))
		}
		worked <- nil
	}()
	change()
	changed.Store(true)
	require.NoError(r, <-worked)
	for _, s := range r.servers {
		if s.Running() {
			u, err := process.Read(s.PID())
			require.NoError(r, err)
			r.memory = max(r.memory, u.Resident)
		}
	}
	return longest
}
