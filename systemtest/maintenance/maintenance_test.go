// Package maintenance_test does to real servers what operators do between two starts, and follows the advice in the servers' messages.
//
// It checks three rules. A server serves every acknowledged write from the place that it shows, and touches no other server's files, or it
// refuses and names the cause. 'config check' predicts which. No start or repair removes the last copy of an acknowledged write. And a
// server with one complete history starts, at the latest after one command that it prints.
package maintenance_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	firstSeed = flag.Int("first", 1, "the first seed of TestChores")
	seeds     = flag.Int("seeds", 12, "the number of seeds of TestChores")
)

const rounds = 5

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

func TestChores(t *testing.T) {
	first, count := *firstSeed, *seeds
	if testing.Short() {
		first, count = 4, 2 // a single server of an earlier release, and a cluster
	}
	for seed := first; seed < first+count; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			s := newSite(t, seed)
			if version := []string{"0.7.0", "0.8.0", "", "0.7.0", releases.Last(t), ""}[seed%6]; version != "" {
				s.runEarlierRelease(version)
			} else {
				s.run()
			}
			for range rounds {
				if s.random.IntN(2) == 0 {
					s.do(chores)
				} else {
					s.haveMishap()
				}
				s.run()
			}
		})
	}
}

// TestTrialOnACopyOfAMember makes the staging cluster of docs/operate/backups.md, with a backup and
// with a copied directory.
func TestTrialOnACopyOfAMember(t *testing.T) {
	t.Parallel()
	s := newSite(t, 10)
	s.start()
	member := s.machines[len(s.machines)-1]
	backups := member.newPlace()
	processes.Must(t, processes.Binary, "backup", "create", backups, member.Client)
	member.stop(false)
	for _, source := range []string{backups, member.copyToNewPlace("-RLp", member.Data)} {
		staging := newMachine(t, 1, processes.Loopback(t, 1), 0)
		staging.Args = []string{processes.Binary, "serve", "--data", staging.Data, "--client-address", staging.Client}
		require.NoError(t, staging.Launch())
		processes.Eventually(t, "the server serves", func() bool { return staging.Mode() != "" })
		processes.Must(t, processes.Binary, "backup", "restore", source, staging.Client)
		staging.readAndWrite(s.written, "experiment")
		staging.stop(false)
	}
	member.start()
	s.readAndWrite()
}

// site is a cluster whose operator mostly does the same on every machine, so that no server can make up for another's loss.
type site struct {
	t        *testing.T
	random   *rand.Rand
	machines []*machine
	written  []string // the children of the root
	prefix   string   // of their names
}

func newSite(t *testing.T, seed int) *site {
	s := &site{t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)), prefix: "write", written: []string{"zookeeper"}}
	size := 1
	if seed%5 == 0 {
		size = 3
	}
	specs := processes.Loopback(t, size)
	for id := 1; id <= size; id++ {
		s.machines = append(s.machines, newMachine(t, id, specs, seed))
	}
	return s
}

func (s *site) do(choices []chore) {
	c := choices[s.random.IntN(len(choices))]
	s.t.Log("chore:", c.name)
	for _, m := range s.oneOrAll() {
		c.do(m)
	}
}

func (s *site) haveMishap() {
	chosen := mishaps[s.random.IntN(len(mishaps))]
	s.t.Log("mishap:", chosen.name)
	chosen.do(s, s.oneOrAll())
}

func (s *site) oneOrAll() []*machine {
	if s.random.IntN(3) > 0 {
		return s.machines
	}
	return []*machine{s.machines[s.random.IntN(len(s.machines))]}
}

// runEarlierRelease leaves what a release makes of the chores, such as a link that contradicts the settings.
func (s *site) runEarlierRelease(version string) {
	program := releases.Program(s.t, version)
	for round := range 1 + s.random.IntN(3) {
		if round > 0 {
			s.do(choresOfEarlierRelease)
		}
		for _, m := range s.machines {
			if !m.launch(program) {
				m.followAdvice()
				require.True(s.t, m.launch(program), m.ReadLog())
			}
		}
		s.readAndWrite()
		s.stop()
	}
}

// run starts the servers, checks the rules, and stops them.
func (s *site) run() {
	var before []map[string]string
	for _, m := range s.machines {
		m.start()
		before = append(before, m.files())
	}
	s.readAndWrite()
	for _, m := range s.machines {
		m.readPlaces()
	}
	triesCopy := len(s.machines) == 1 && s.random.IntN(3) == 0
	s.stop()
	for i, m := range s.machines {
		m.requireChangesOnlyWhereShown(before[i])
	}
	if triesCopy {
		s.tryCopy()
	}
}

func (s *site) readAndWrite() {
	for _, m := range s.machines {
		name := fmt.Sprint(s.prefix, len(s.written))
		m.readAndWrite(s.written, name)
		s.written = append(s.written, name)
	}
}

// start starts the servers, and writes to each.
func (s *site) start() {
	for _, m := range s.machines {
		m.start()
	}
	s.readAndWrite()
}

func (s *site) stop() { s.stopBy(s.random.IntN(3) == 0) }

func (s *site) stopBy(crash bool) {
	s.t.Log("crash:", crash)
	for _, m := range s.machines {
		m.end(crash)
	}
	for _, m := range s.machines {
		m.requireNothingDestroyed()
	}
}

// tryCopy writes to a copy of the server. The original is stopped, has run again since the copy was made, or still runs.
func (s *site) tryCopy() {
	original := s.machines[0]
	trial := original.clone()
	copied := s.written
	state := []string{"stopped", "has run", "runs"}[s.random.IntN(3)]
	s.t.Log("a trial on a copy; the original:", state)
	if state != "stopped" {
		original.start()
		s.readAndWrite()
	}
	if state == "has run" {
		s.stop()
	}

	before := original.files()
	if trial.tryStart() {
		trial.readAndWrite(copied, "experiment")
		trial.stop(false)
	}
	if state == "runs" {
		s.stop()
	} else {
		require.Equal(s.t, before, original.files(), "the copy has changed the original's files")
	}
	original.start()
	s.readAndWrite()
	s.stop()
}

func (m *machine) readAndWrite(want []string, name string) {
	ctx := m.t.Context()
	processes.Eventually(m.t, "the server serves", func() bool { return m.Mode() != "" })
	session := processes.Connect(m.t, client.Options{Servers: []string{m.Client}})
	require.NoError(m.t, session.Sync(ctx, "/"))
	got, err := session.Children(ctx, "/")
	require.NoError(m.t, err)
	require.ElementsMatch(m.t, want, got, m.ReadLog())
	_, err = session.Create(ctx, "/"+name, nil, client.CreateOptions{})
	require.NoError(m.t, err)
	require.NoError(m.t, session.Close(ctx))
}
