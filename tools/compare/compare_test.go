package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	runAsQuietClientIfAsked()
	longtests.MarkPackage(m)
	m.Run()
}

// TestOneRoundWithRealServers runs the whole program on three servers.
func TestOneRoundWithRealServers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	out, data := t.TempDir(), t.TempDir()
	var output strings.Builder
	err := runMain(ctx, []string{"--rounds", "1", "--seconds", "1", "--warm", "200ms", "--only",
		"set,get,idle,set-tls,herd-caches", "--scale", "0.2", "--peers", zabkeeper + "," + floor,
		"--out", out, "--data", data}, &output)
	if err != nil {
		t.Fatalf("%v\n%s", err, output.String())
	}
	b, err := os.ReadFile(filepath.Join(out, "benchmarks", "latest.json"))
	require.NoError(t, err)
	var p report
	if err := json.Unmarshal(b, &p); err != nil || len(p.Runs) != 7 {
		t.Fatalf("%v: %s", err, b)
	}
	for _, id := range []string{"set", "set-p99", "cpu-write", "disk-write", "get", "cpu-read"} {
		if s, ok := p.row(id); !ok || s.Medians[zabkeeper] <= 0 || s.Medians[floor] <= 0 && id != "disk-write" {
			t.Errorf("%s: there %v, %+v", id, ok, s)
		}
	}
	for _, id := range []string{"idle", "set-tls", "herd-caches-cpu", "herd-caches-wait", "herd-caches-memory"} {
		if s, ok := p.row(id); !ok || s.Medians[zabkeeper] <= 0 {
			t.Errorf("%s: there %v, %+v", id, ok, s)
		}
	}
	page, err := os.ReadFile(filepath.Join(out, "benchmarks.md"))
	if err != nil || !strings.Contains(string(page), "| set 50x10 |") {
		t.Errorf("%v:\n%s", err, page)
	}
	if left, err := os.ReadDir(data); err != nil || len(left) > 0 {
		t.Errorf("%v: the servers left %v behind", err, left)
	}
}

// sleepingKind returns a kind whose servers only sleep, and seem to serve.
func sleepingKind(name string) *kind {
	return &kind{name: name, role: func(*processes.Server) string { return "leader" },
		probe:   func(*processes.Server) error { return nil },
		command: func(*ensemble, *processes.Server) ([]string, error) { return []string{"sleep", "600"}, nil }}
}

// TestPeersTakeTurnsOnEnsemblesOfTheirSetup also checks that a peer without a measure is not started.
func TestPeersTakeTurnsOnEnsemblesOfTheirSetup(t *testing.T) {
	l := &lab{plan: plan{peers: []string{"a", "b", "unused"}, rounds: 2}, dir: t.TempDir(), out: &strings.Builder{},
		loaded: map[string]*ensemble{}, kindByPeer: map[string]*kind{"a": sleepingKind("a"), "b": sleepingKind("b"),
			"unused": sleepingKind("unused")}}
	var turns []string
	take := func(_ context.Context, l *lab, peer string, _ func(values)) error {
		e := l.loaded[peer]
		turns = append(turns, fmt.Sprintf("%s %v", filepath.Base(e.dir), e.options.tls))
		return nil
	}
	both := []string{"a", "b"}
	list := []measure{{setup: encrypted, peers: both, take: take}, {setup: plain, peers: both, take: take}}
	for _, s := range setups {
		require.NoError(t, l.takeInTurns(t.Context(), s, list, &report{}, func(report) error { return nil }))
	}
	want := []string{"a-1 false", "b-2 false", "a-1 false", "b-2 false", "a-3 true", "b-4 true", "a-3 true", "b-4 true"}
	if !slices.Equal(turns, want) || len(l.loaded) > 0 {
		t.Errorf("got the turns %q, want %q; %d ensembles still run", turns, want, len(l.loaded))
	}
}

// TestCPUClockOfAProcess compares it with this process's own clock.
func TestCPUClockOfAProcess(t *testing.T) {
	var read []int64
	for _, clock := range []int32{unix.CLOCK_PROCESS_CPUTIME_ID, cpuClock(os.Getpid()), unix.CLOCK_PROCESS_CPUTIME_ID} {
		var used unix.Timespec
		require.NoError(t, unix.ClockGettime(clock, &used))
		read = append(read, used.Nano())
	}
	if !slices.IsSorted(read) {
		t.Errorf("the second reading is not between the others: %v", read)
	}
}

// TestFailureIsRecordedAndOtherPeersContinue measures a peer that fails and one that does not.
func TestFailureIsRecordedAndOtherPeersContinue(t *testing.T) {
	l := &lab{plan: plan{peers: []string{"broken", "fine"}, duration: time.Second}, dir: t.TempDir(),
		out: &strings.Builder{}}
	m := measure{id: "set", title: "set", take: func(_ context.Context, _ *lab, peer string, add func(values)) error {
		if peer == "broken" {
			add(values{"set": 1})
			return errors.New("it broke on the second round")
		}
		add(values{"set": 5})
		add(values{"set": 6})
		return nil
	}}
	var results report
	l.takeAll(t.Context(), &m, &results)
	if len(results.Runs) != 4 || results.Runs[0].Error != "" || results.Runs[1].Error == "" || results.Runs[1].Round != 2 ||
		results.Runs[3].Values["set"] != 6 || results.Runs[3].Round != 2 {
		t.Errorf("got %+v", results.Runs)
	}
	ctx, cancel := context.WithCancel(t.Context())
	m.take = func(context.Context, *lab, string, func(values)) error {
		cancel()
		return context.Canceled
	}
	if l.takeAll(ctx, &m, &results); len(results.Runs) != 4 {
		t.Errorf("a cancellation was recorded as a failure: %+v", results.Runs[4:])
	}
}

func TestAServerThatDoesNotStartSaysWhy(t *testing.T) {
	k := &kind{name: "none", role: func(*processes.Server) string { return "" },
		command: func(*ensemble, *processes.Server) ([]string, error) {
			return []string{"sh", "-c", "echo no disk left; exit 1"}, nil
		}}
	e, err := newEnsemble(k, filepath.Join(t.TempDir(), "e"), options{})
	require.NoError(t, err)
	if err := e.start(t.Context()); !errors.Is(err, process.ErrEnded) || !strings.Contains(err.Error(), "no disk left") {
		t.Errorf("got %v", err)
	}
	assert.NoError(t, e.remove())
}

func TestOnlyWritesDuringTheSnapshotCount(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	writes := []timedWrite{{at(999), time.Hour}, {at(3001), time.Hour}}
	for i := range 2000 {
		writes = append(writes, timedWrite{at(1000 + i), time.Duration(2000-i) * time.Millisecond})
	}
	got, err := snapshotValues(writes, at(1000), at(3000))
	if want := (values{"snapshot-p50": 1000.5, "snapshot-p99": 1981, "snapshot-p999": 1999, "snapshot-seconds": 2}); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if got, err := snapshotValues(writes, at(1000), at(1500)); err == nil {
		t.Errorf("got %v from too few writes", got)
	}
}
