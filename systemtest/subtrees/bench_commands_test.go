package subtrees

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	benchJobs   = flag.String("jobs", "", "measure the jobs whose names match this regular expression")
	benchShapes = flag.String("shapes", "wide,deep,kafka", "the shapes of the trees")
	benchZnodes = flag.Int("znodes", 10_000, "the size of the larger trees; the smaller ones have a tenth")
	benchPeers  = flag.Bool("peers", true, "also measure zkCli.sh and kazoo on ZooKeeper, HAProxy and etcdctl")
	benchPage   = flag.String("page", "", "measure only what this page of benchmarks shows, and write its table")
)

const (
	benchDelay = 2 * time.Millisecond
	growthMax  = 13 // times the CPU time, for ten times the znodes
)

// row is the result of a job. The costs of a plain walk and of the peer are zero if they were not measured.
type row struct {
	job
	own, plain, peer cost
}

// measureJobs measures and prints the chosen jobs on one tree.
func measureJobs(t *testing.T, shape string, znodes int, delay time.Duration, chosen func(job) bool) (rows []row) {
	t.Run(fmt.Sprintf("%s,%d,%v", shape, znodes, delay), func(t *testing.T) {
		w := newWorkbench(t, false, shape, znodes, delay)
		var zooKeeper *workbench
		if *benchPeers {
			zooKeeper = newWorkbench(t, true, shape, znodes, delay)
		}
		fmt.Printf("%-30s %8s %7s %7s %6s | %-19s | %s\n", "", "seconds", "CPU", "trips", "MB", "plain: s, trips, MB", "peer: s, trips")
		plain := map[int]cost{0: {}}
		for _, j := range jobs {
			if !chosen(j) {
				continue
			}
			if _, known := plain[j.requests]; !known {
				plain[j.requests] = w.walkPlainly(t, j.requests)
			}
			r := row{job: j, own: w.run(t, j), plain: plain[j.requests]}
			switch {
			case zooKeeper == nil:
			case j.zkCli != "":
				r.peer = zooKeeper.measure(t, j, processes.NeedProgram(t, zkCli), "-server LINK "+j.zkCli)
			case j.kazoo:
				r.peer = zooKeeper.measure(t, j, processes.NeedPython(t, "kazoo"), "testdata/jobs.py "+zooKeeper.recipeLine(j))
			}
			fmt.Println(r)
			rows = append(rows, r)
		}
	})
	return rows
}

func (r row) String() string {
	plain, peer := "", ""
	if r.plain.seconds > 0 {
		plain = fmt.Sprintf("%6.2f %6d %5.0f", r.plain.seconds, r.plain.trips, r.plain.megabytes)
	}
	if r.peer.seconds > 0 {
		peer = fmt.Sprintf("%6.2f %6d %s", r.peer.seconds, r.peer.trips, r.peerName())
	}
	return fmt.Sprintf("%-30s %8.2f %7.2f %7d %6.0f | %-19s | %s", r.name, r.own.seconds, r.own.cpuSeconds, r.own.trips, r.own.megabytes, plain, peer)
}

func (r row) peerName() string {
	if r.kazoo {
		return "kazoo"
	}
	return "zkCli.sh"
}

func TestEveryJobRuns(t *testing.T) {
	w := newWorkbench(t, false, "kafka", 100, 0)
	for _, j := range jobs {
		require.Positive(t, w.run(t, j).seconds, j.name)
	}
}

func TestBenchCommands(t *testing.T) {
	if *benchJobs == "" {
		t.Skip("a measurement; run it with 'make bench-commands'")
	}
	if *benchPage != "" {
		writeTable(t, measureJobs(t, "kafka", *benchZnodes, benchDelay, func(j job) bool { return j.onPage }))
		return
	}
	names, err := regexp.Compile(*benchJobs)
	require.NoError(t, err)
	measurePairs(t, names)
	if slices.ContainsFunc(jobs, func(j job) bool { return names.MatchString(j.name) }) {
		measureGrowth(t, names)
	}
}

// measureGrowth measures the chosen jobs in all conditions, and lists those that grow faster than their input.
func measureGrowth(t *testing.T, names *regexp.Regexp) {
	var steep []string
	for i, shape := range strings.Split(*benchShapes, ",") {
		chosen := func(j job) bool { return names.MatchString(j.name) && (i == 0 || !j.anyShape) }
		for _, delay := range []time.Duration{0, benchDelay} {
			small := measureJobs(t, shape, *benchZnodes/10, delay, chosen)
			large := measureJobs(t, shape, *benchZnodes, delay, chosen)
			for i := range min(len(small), len(large)) {
				if growth := large[i].own.cpuSeconds / small[i].own.cpuSeconds; growth > growthMax {
					steep = append(steep, fmt.Sprintf("%s, %s, %v: %.0f times", large[i].name, shape, delay, growth))
				}
			}
		}
	}
	fmt.Printf("Rows whose CPU time grows more than %d times: %d\n%s\n", growthMax, len(steep), strings.Join(steep, "\n"))
}

func writeTable(t *testing.T, rows []row) {
	require.False(t, t.Failed(), "the page is unchanged")
	const begin, end = "<!-- commands: make bench-commands writes this -->\n", "<!-- commands end -->\n"
	table := fmt.Sprintf("\n| %d znodes, %d cores | Time | Round trips | Those of a plain walk | Peak memory | On ZooKeeper |\n|---|---|---|---|---|---|\n",
		*benchZnodes, runtime.NumCPU())
	for _, r := range rows {
		peer := ""
		if r.peer.seconds > 0 {
			peer = fmt.Sprintf("`%s`: %.1f s", r.peerName(), r.peer.seconds)
		}
		table += fmt.Sprintf("| `%s` | %.2f s | %d | %d | %.0f MB | %s |\n", r.name, r.own.seconds, r.own.trips, r.plain.trips, r.own.megabytes, peer)
	}
	page, err := os.ReadFile(*benchPage)
	require.NoError(t, err)
	above, rest, _ := strings.Cut(string(page), begin)
	_, below, found := strings.Cut(rest, end)
	require.True(t, found, "%s lacks the markers", *benchPage)
	require.NoError(t, os.WriteFile(*benchPage, []byte(above+begin+table+"\n"+end+below), 0o644))
}
