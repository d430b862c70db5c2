// Package footprint counts what operators pay apart from processor time, in this source and in the last release: traffic, disk space,
// memory, reads and syncs. It fails if a price has risen by more than it varies between runs.
//
//	go test -v -run . ./systemtest/footprint [-releases 0.7.0,0.8.0]
//
// Contract: all prices are counts, so a busy machine hardly changes them. The tests need root.
package footprint

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	values   = flag.String("values", "", "run only the load with small or large values")
	compared = flag.String("releases", "", "compare with the best of these releases, separated by commas (default: the last one)")
)

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

// price is a row of the table.
type price struct {
	name   string
	margin float64 // the factor by which it may exceed that of the releases
}

// Between runs of one program, a restart's reads differed by up to 22 %, memory by 11 %, the disk space by one segment,
// and the traffic by 5 %. The margins are about twice that, or more.
var (
	toReturning = price{"MB sent to a returning server", 1.3}
	toEmptied   = price{"MB sent to an emptied server", 1.3}
	toBackup    = price{"MB sent to a backup", 1.3}
	diskSpace   = price{"most MB on disk", 1.2}
	memory      = price{"most MB in memory", 1.3}
	restartRead = price{"MB read by a restart", 1.4}
	syncs       = price{"syncs for a lone write", 1.1}

	prices = []price{toReturning, toEmptied, toBackup, diskSpace, memory, restartRead, syncs}
)

// marginOverSnapshot is the margin of toReturning beside 0.9.0. Only that release sent a snapshot,
// which erased the server's history (design note "Returning servers get the log"). With large
// values, that took 127 to 144 MB, and the log takes 170 MB.
const marginOverSnapshot = 1.5

// bill has the prices of one program.
type bill map[price]float64

// An emptied server or a backup gets a snapshot and the log after it, and servers take snapshots at random intervals.
// So a step must be less than half of an interval. Otherwise, all steps can happen to find an old snapshot.
var loads = []load{
	{
		name:       "small",
		znodes:     50_000,
		valueBytes: 100,
		rounds:     6,
		steps:      2,
		writes:     85_000,
		inFlight:   500,
	},
	{
		name:       "large",
		znodes:     800,
		valueBytes: 100_000,
		rounds:     4,
		steps:      4,
		writes:     430,
		inFlight:   10,
	},
}

func TestPrices(t *testing.T) {
	if what := processes.Lacking("unshare", "ip", "strace"); what != "" {
		t.Skipf("needs %s; 'make test-all' runs this test, as root on Debian", what)
	}
	versions := []string{releases.Last(t)}
	if *compared != "" {
		versions = strings.Split(*compared, ",")
	}
	programs := map[string]string{"now": processes.Binary}
	for _, version := range versions {
		programs[version] = releases.Program(t, version)
	}
	if os.Getenv(isolatedVariable) == "" {
		runIsolated(t)
		return
	}
	processes.Must(t, "ip", "link", "set", "lo", "up")
	columns := append(versions, "now")
	for _, l := range loads {
		if *values != "" && *values != l.name {
			continue
		}
		var bills []bill
		for _, name := range columns {
			t.Run(l.name+"-"+name, func(t *testing.T) { bills = append(bills, measure(t, programs[name], l)) })
		}
		require.Len(t, bills, len(columns))
		compare(t, l.name+" values", columns, bills)
	}
}

const isolatedVariable = "PRICES_ISOLATED"

// runIsolated runs the test again in a network namespace of its own, where all traffic is that of its servers.
func runIsolated(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", os.Args[0], "-test.v",
		"-test.run=^"+t.Name()+"$", "-releases="+*compared, "-values="+*values)
	process.EndWithParent(cmd)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1", "ZABKEEPER_TEST_PROGRAM="+processes.Binary)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Run())
}

// compare prints the bills, and checks the last one against the best of the others.
func compare(t *testing.T, title string, columns []string, bills []bill) {
	table := fmt.Sprintf("%-30s %8s\n", title, columns)
	for _, p := range prices {
		var row []float64
		for _, b := range bills {
			row = append(row, b[p])
		}
		table += fmt.Sprintf("%-30s %8.1f\n", p.name, row)
		best, now := slices.Min(row[:len(row)-1]), row[len(row)-1]
		margin := p.margin
		if p == toReturning && slices.Contains(columns, "0.9.0") {
			margin = marginOverSnapshot
		}
		if now <= 0 || now > margin*best {
			t.Errorf("%s: %s: %.1f, want more than 0 and at most %.1f times %.1f", title, p.name, now, margin, best)
		}
	}
	t.Logf("\n%s", table)
}
