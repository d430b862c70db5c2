// Package recovery causes every mix of lost, damaged and rolled-back disks, and follows "Which copy is the newest?" in each.
//
// A state's name has a letter for each server's disk, in upper case if the server runs. With "-idle", no client writes
// after the incident. A state passes if the cluster ends with every acknowledged write that any copy had and with higher
// fencing tokens, or if the copies have diverged and the procedure says so.
package recovery

import (
	"flag"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // the tests mostly wait
	longtests.MarkPackage(m)
	processes.Main(m)
}

// The kinds of disks.
const (
	intact   = 'i'
	lagging  = 'l'
	empty    = 'e'
	reverted = 'r'
	damaged  = 'd'
	restored = 'b' // from a backup
)

// outcome is how the procedure has ended without losing a write in silence.
type outcome string

const (
	complete outcome = "every write is back"
	diverged outcome = "diverged, and it said so"
)

// quickStates are those that run with -short.
var quickStates = []string{"IIe", "iee", "bii", "dld", "RRi", "RRi-idle", "unmounted:idle", "reverted-pair:epoch-turned",
	"reused-epoch:writes", "overwrites:volume"}

func TestStates(t *testing.T) {
	names := quickStates
	if !testing.Short() {
		names = slices.Concat(specialStates, mixesOfThree(), mixesOfFive)
	}
	var mu sync.Mutex
	results := map[outcome][]string{}
	t.Cleanup(func() { t.Logf("%s: %d; %s: %d", complete, len(results[complete]), diverged, len(results[diverged])) })
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := judge(cause(t, name))
			mu.Lock()
			defer mu.Unlock()
			results[result] = append(results[result], name)
		})
	}
}

var mixesOfFive = []string{"IIIed", "iieee", "RRRii", "RRRli-idle", "lbdre", "BEEEE", "ddlle"}

// mixesOfThree returns every mix of disks, with every mix of running and stopped servers, apart from their order.
func mixesOfThree() (names []string) {
	const letters = "ilerdbILERDB"
	for i := range letters {
		for j := i; j < len(letters); j++ {
			for k := j; k < len(letters); k++ {
				mix := string([]byte{letters[i], letters[j], letters[k]})
				turn := len(names) % 3 // the election prefers high numbers, so vary who has which disk
				name := mix[turn:] + mix[:turn]
				names = append(names, name)
				servesOlderData := strings.Contains(name, "R") && strings.Count(name, "R")+strings.Count(name, "L") >= 2
				if servesOlderData || name == "EEE" {
					names = append(names, name+"-idle")
				}
			}
		}
	}
	return names
}

// judge follows the procedure, and fails the test if that loses a write in silence.
func judge(w *world) outcome {
	t := w.t
	best, hasDiverged := w.longestHistory()
	o := newOperator(w)
	// It compares even where the page does not ask for that, because a reader may be in doubt.
	newest := o.newestCopies()
	w.checkAnswers(o.answers)
	if !hasDiverged {
		require.False(t, slices.ContainsFunc(o.answers, func(a answer) bool { return a.verdict == "unknown" }), "%v", o.answers)
		require.NotEmpty(t, newest, "no copy contains all others: %v", o.answers)
	}
	if len(newest) == 0 {
		return diverged
	}
	require.False(t, hasDiverged, "the copies have diverged, but %v pass for the newest", newest)
	o.recoverFrom(newest)

	w.cluster.AwaitServing(w.cluster.Servers...)
	for _, s := range w.cluster.Servers {
		require.Equal(t, best.tree(), w.treeAt(s), "the tree of server %d", s.ID)
	}
	before := w.token
	require.Greater(t, w.send(w.cluster.Servers[0], write{create, "/token", ""}), before, "the next fencing token")
	return complete
}
