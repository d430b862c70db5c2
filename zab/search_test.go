package zab

import (
	"cmp"
	"flag"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The search looks for a list of moves after which real cores violate a guarantee. Random walks rarely get to states
// that need several faults at the right moments. So it keeps the shortest known way to every kind of state that it
// has seen, even one that lasts a single step, and goes on from those that it has seen least.
//
//	search_moves_test.go        what the election, clients, operators and faults can do
//	search_cluster_test.go      servers, disks and links
//	search_steps_test.go        what they do by themselves, and the checks
//	search_history_test.go      what is committed
//	search_guide_test.go        which states count as new
//	search_transcripts_test.go  how a failure is shortened, printed and replayed
//	search_runs_test.go         which runs the proof's model must accept
//	search_recording_test.go    how they are written down

var (
	searchSeed     = flag.Uint64("search-seed", 1, "the seed of the search")
	searchRounds   = flag.Int("search-rounds", 0, "how many rounds to search; without this and -search-time, a few short ones")
	searchTime     = flag.Duration("search-time", 0, "how long to search; then every deviation and every pair must be reached")
	searchParallel = flag.Int("search-parallel", 1, "how many rounds run at a time; 0 for one on each processor")
	searchAudits   = flag.Bool("search-audit", true, "check the meaning of fields; without that, a fault shows only when it does harm")
)

const (
	pathMax       = 40 // moves from empty disks to any state that the search returns to
	walksPerVisit = 6  // random walks each time that it returns to such a state
	walkMoves     = 3  // in each walk
)

// TestSearch takes a few seconds, unless flags ask for more. 'make search' does.
func TestSearch(t *testing.T) {
	longtests.Mark(t)
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the heap is small, and nearly all of it garbage
	s := &search{rounds: *searchRounds, moves: 30_000, began: time.Now()}
	if s.rounds == 0 && *searchTime == 0 {
		s.rounds = 7
		s.moves = 12_000
		if longtests.RaceDetectorRuns() {
			s.moves = 300 // the cores start no goroutines, so it has nothing to find
		}
	}
	var workers sync.WaitGroup
	for range cmp.Or(*searchParallel, runtime.GOMAXPROCS(0)) {
		workers.Go(s.work)
	}
	workers.Wait()
	if r := s.failed; r != nil {
		t.Fatalf("round %d of seed %d fails after %d moves.\n%s", r.number, *searchSeed, r.played, report(r.shape, r.failure))
	}
	t.Logf("%d rounds of seed %d, %d moves, %d steps, %.0f s. How often a leadership met each deviation, and each pair:\n%s",
		s.started, *searchSeed, s.played, s.steps, time.Since(s.began).Seconds(), &s.tally)
	missing := slices.DeleteFunc(s.tally.Missing(), isPullOfAFounder)
	if *searchTime == 0 { // a short search cannot reach every pair
		missing = slices.DeleteFunc(missing, func(s deviation.Set) bool { return bits.OnesCount32(uint32(s)) > 1 })
	}
	if len(missing) > 0 && !longtests.RaceDetectorRuns() {
		t.Errorf("never reached: %q; search longer, or add the moves that lead there", missing)
	}
}

// isPullOfAFounder reports whether a pair needs a leader that both finds a history, and bootstraps a cluster because there
// is none.
func isPullOfAFounder(pair deviation.Set) bool {
	const pulls = deviation.Pull | deviation.PullTruncation | deviation.PullSnapshot | deviation.DonorLost
	return pair&deviation.Founding != 0 && pair&pulls != 0
}

// Two clusters make the same moves. Copies of one of them make other moves, which must not affect it.
func TestCopiesOfAClusterAreIndependent(t *testing.T) {
	for number := range 40 {
		r := newRound(1, number)
		copied, untouched := newCluster(r.shape), newCluster(r.shape)
		m := foundingMove(copied)
		for range 25 {
			copied.play(m, nil)
			untouched.play(m, nil)
			r.walk(copied.clone(), nil)
			if !reflect.DeepEqual(copied, untouched) {
				t.Fatalf("round %d: after %q, a copy has changed its original; cloneCore must copy every field that changes", number, m)
			}
			m = r.randomMove(copied)
			m.steps = r.random.IntN(20)
		}
	}
}

// search hands out rounds, and adds up their results.
type search struct {
	rounds int // 0 for as many as there is time for
	moves  int // in an ordinary round
	began  time.Time

	mu      sync.Mutex
	started int
	played  int
	steps   int
	tally   deviation.Tally
	failed  *round
}

func (s *search) work() {
	for r := s.next(); r != nil; r = s.next() {
		r.run(s.moves * lengthFactor(r.number))
		s.mu.Lock()
		s.played += r.played
		s.steps += r.steps
		s.tally.Add(&r.tally)
		if r.failure != nil && s.failed == nil {
			s.failed = r
		}
		s.mu.Unlock()
	}
}

// lengthFactor returns the length of a round, as a multiple of an ordinary one. Short rounds try many shapes, and long ones go deep.
func lengthFactor(round int) int {
	switch {
	case round%64 == 0:
		return 16
	case round%8 == 0:
		return 4
	}
	return 1
}

// next returns the next round, or nil if the search is over.
func (s *search) next() *round {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.failed != nil:
		return nil
	case s.rounds > 0 && s.started == s.rounds:
		return nil
	case *searchTime > 0 && time.Since(s.began) > *searchTime:
		return nil
	}
	s.started++
	return newRound(*searchSeed, s.started)
}

// round searches one shape of cluster, with some of the kinds of moves. Its course depends only on the seed and its number.
type round struct {
	number int
	random *rand.Rand
	shape  *shape
	kinds  []*moveKind // each as often as its weight says

	targets         [views][]*target
	targetByFeature [views]map[feature]*target

	played  int
	steps   int
	tally   deviation.Tally
	failure []move
}

// target is a feature that the round has seen, and from which it can continue.
type target struct {
	path   []move // the shortest known way there
	visits int
}

func newRound(seed uint64, number int) *round {
	r := &round{number: number, random: rand.New(rand.NewPCG(seed, uint64(number)))}
	r.shape = randomShape(r.random)
	r.shape.shortcuts = number%3 == 0
	r.shape.forgetful = number%2 == 0
	for _, kind := range moveKinds {
		if !kind.optional || r.random.IntN(3) > 0 {
			r.kinds = append(r.kinds, slices.Repeat([]*moveKind{kind}, kind.weight)...)
		}
	}
	for v := range r.targetByFeature {
		r.targetByFeature[v] = map[feature]*target{}
	}
	return r
}

func randomShape(random *rand.Rand) *shape {
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	s := &shape{servers: []int{3, 3, 4, 5, 5}[random.IntN(5)], pairs: !oneIn(4), smallWindow: oneIn(3), batches: oneIn(3)}
	s.voters = s.servers
	if oneIn(4) {
		s.voters = 2 + random.IntN(s.servers-2)
	}
	weights, groups := oneIn(4), oneIn(8)
	for i := range s.servers {
		if weights {
			s.votes[i].Weight = uint16(1 + random.IntN(3))
		}
		if groups {
			s.votes[i].Group = uint16(1 + i%3)
		}
	}
	return s
}

// run searches until it has made the given number of moves, or found a failure.
func (r *round) run(moves int) {
	empty := newCluster(r.shape)
	r.play(empty.clone(), nil, foundingMove(empty))
	for r.played < moves && r.failure == nil {
		path := r.rareTarget().path
		start := empty.clone()
		start.audits = false // these steps were checked before
		for _, m := range path {
			start.play(m, nil)
		}
		start.audits = empty.audits
		for range walksPerVisit {
			r.walk(start.clone(), path)
		}
	}
}

// foundingMove returns the move with which a round begins.
func foundingMove(w *cluster) move {
	return move{kind: moveKindNamed("elect"), server: 1, others: w.allServers().without(1)}
}

// rareTarget returns one of the targets that the round has visited least.
func (r *round) rareTarget() *target {
	targets := r.targets[r.random.IntN(int(views))]
	for len(targets) == 0 {
		targets = r.targets[r.random.IntN(int(views))]
	}
	rarest := targets[r.random.IntN(len(targets))]
	for range 7 {
		if p := targets[r.random.IntN(len(targets))]; p.visits < rarest.visits {
			rarest = p
		}
	}
	rarest.visits += walksPerVisit
	return rarest
}

// walk makes a few random moves in w, to which path has led.
func (r *round) walk(w *cluster, path []move) {
	for range walkMoves {
		if r.failure != nil {
			return
		}
		path = r.play(w, path, r.randomMove(w))
	}
}

func (r *round) randomMove(w *cluster) move {
	for {
		m := move{kind: r.kinds[r.random.IntN(len(r.kinds))]}
		for range 2 * len(w.servers) {
			m.server = zxid.ServerID(1 + r.random.IntN(len(w.servers)))
			m.others = r.randomOperands(w, m)
			if w.allows(m) {
				return m
			}
		}
	}
}

func (r *round) randomOperands(w *cluster, m move) serverSet {
	set := serverSet(r.random.Uint32()) & w.allServers()
	switch r.random.IntN(6) {
	case 0:
		set = w.allServers()
	case 1:
		set = 1 << r.random.IntN(len(w.servers))
	}
	switch m.kind.operands {
	case noOthers:
		return 0
	case someOthers:
		return set.without(m.server)
	}
	return set
}

// play makes move m in w, to which path has led, and notes what it sees on the way. It returns the longer path.
func (r *round) play(w *cluster, path []move, m move) []move {
	r.played++
	path = append(slices.Clip(path), m)
	var seen [machinesMax]deviation.Set
	for i := range w.servers {
		seen[i] = w.servers[i].core.Deviations()
	}
	stop := 0 // the step at which the present state holds; 0 for the move's end
	visit := func(v view, f feature) { r.visit(v, f, path, stop) }
	w.play(m, func(steps int, n *node) {
		r.steps++
		stop = steps
		if before, after := seen[n.id-1], n.core.Deviations(); before != after {
			seen[n.id-1] = after
			r.tally.Note(before, after)
			describeDeviations(after, visit)
		}
		if leader := w.leaderOf(n); leader != nil {
			w.describeLeader(leader, visit)
		}
	})
	if w.err != nil {
		r.failure = path
		return path
	}
	stop = 0
	w.describeLogs(visit)
	for i := range w.servers {
		if n := &w.servers[i]; n.core.IsLeader() {
			w.describeLeader(n, visit)
		}
	}
	return path
}

// visit notes that path leads to a feature, if its last move ends at step stop.
func (r *round) visit(v view, f feature, path []move, stop int) {
	p := r.targetByFeature[v][f]
	if p == nil {
		if len(path) > pathMax {
			return
		}
		p = &target{}
		r.targetByFeature[v][f] = p
		r.targets[v] = append(r.targets[v], p)
	}
	p.visits++
	if p.path == nil || len(path) < len(p.path) {
		p.path = slices.Clone(path)
		p.path[len(path)-1].steps = stop
	}
}
