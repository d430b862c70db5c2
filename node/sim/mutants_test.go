package sim

import (
	"context"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var simulatorFirst = flag.Bool("simulator-first", false, "try the simulator on a mutant before the tests of its package, which are quicker")

var mutantSeeds = flag.Int("mutant-seeds", 120, "how many seeds in each mode try to notice a mutant")

// mutant is a paragraph of mutants.txt: changes that break one promise.
type mutant struct {
	name, broken string
	changes      []change
}

type change struct {
	dir      string // a package's folder, relative to the module
	old, new []string
}

func readMutants(t *testing.T) []mutant {
	t.Helper()
	text, err := os.ReadFile("mutants.txt")
	require.NoError(t, err)
	_, paragraphs, _ := strings.Cut(string(text), "\n\n") // after the explanation
	var all []mutant
	for paragraph := range strings.SplitSeq(strings.TrimSpace(paragraphs), "\n\n") {
		title, body, _ := strings.Cut(paragraph, "\n")
		m := mutant{}
		m.name, m.broken, _ = strings.Cut(title, ": ")
		for line := range strings.SplitSeq(body, "\n") {
			if !strings.ContainsAny(line[:1], " +-") {
				m.changes = append(m.changes, change{dir: line})
				continue
			}
			if len(m.changes) == 0 {
				t.Fatalf("mutants.txt: %s: no package is named before %q", m.name, line)
			}
			c, code := &m.changes[len(m.changes)-1], strings.TrimSpace(line[1:])
			if line[0] != '+' {
				c.old = append(c.old, code)
			}
			if line[0] != '-' {
				c.new = append(c.new, code)
			}
		}
		all = append(all, m)
	}
	return all
}

// mutate returns the lines of the changed files.
func (m *mutant) mutate(t *testing.T) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	for _, c := range m.changes {
		changed, at, matches := "", 0, 0
		for file, lines := range readPackage(t, c.dir) {
			if files[file] != nil {
				lines = files[file]
			}
			for i := range len(lines) - len(c.old) + 1 {
				if slices.EqualFunc(lines[i:i+len(c.old)], c.old, func(a, b string) bool { return strings.TrimSpace(a) == b }) {
					files[file], changed, at, matches = lines, file, i, matches+1
				}
			}
		}
		if matches != 1 || len(c.old) == 0 {
			t.Fatalf("package %s has these lines %d times, want once:\n%s", c.dir, matches, strings.Join(c.old, "\n"))
		}
		files[changed] = slices.Concat(files[changed][:at], c.new, files[changed][at+len(c.old):])
	}
	return files
}

// readPackage returns the lines of a package's files, without its tests.
func readPackage(t *testing.T, dir string) map[string][]string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join("..", "..", dir, "*.go"))
	require.NoError(t, err)
	files := map[string][]string{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		require.NoError(t, err)
		files[path.Join(dir, filepath.Base(name))] = strings.Split(string(source), "\n")
	}
	return files
}

// TestMutantsApply: a mutant whose lines no longer exist tests nothing.
func TestMutantsApply(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range readMutants(t) {
		t.Run(m.name, func(t *testing.T) {
			if seen[m.name] || m.broken == "" || len(m.mutate(t)) == 0 {
				t.Error("want one paragraph with this name, with a broken promise and a change")
			}
			seen[m.name] = true
		})
	}
}

// TestMutants breaks one promise at a time. The simulator, the random walk over the broadcast or a
// test must notice it. The source files stay untouched: go builds changed copies with an overlay.
func TestMutants(t *testing.T) {
	if !strings.Contains(flag.Lookup("test.run").Value.String(), "Mutants") {
		t.Skip("this takes hours; name the mutants: go test ./node/sim -v -run Mutants/M5")
	}
	for _, m := range readMutants(t) {
		t.Run(m.name, func(t *testing.T) {
			failure := m.detect(t)
			if failure == "" {
				t.Fatalf("%s: SURVIVES", m.broken)
			}
			t.Logf("%s: noticed by %s", m.broken, failure)
		})
	}
}

// hungTest matches, in the report of a timeout, a test that has used most of the five minutes.
var hungTest = regexp.MustCompile(`\tTest\S* \([3-5]m`)

// detect returns which test fails, and why, or "" if all pass.
func (m *mutant) detect(t *testing.T) string {
	dir := t.TempDir()
	replace := map[string]string{}
	var touched []string
	for file, lines := range m.mutate(t) {
		original, err := filepath.Abs(filepath.Join("..", "..", file))
		require.NoError(t, err)
		replace[original] = filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		require.NoError(t, os.WriteFile(replace[original], []byte(strings.Join(lines, "\n")), 0o600))
		touched = append(touched, "./"+path.Dir(file))
		if strings.HasPrefix(file, "zab/internal/") { // its tests need a Core
			touched = append(touched, "./zab")
		}
	}
	slices.Sort(touched)
	touched = slices.Compact(touched)
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600)
	}
	require.NoError(t, err)
	tested := func(name string, args ...string) string {
		out, err := run(t, "go", append([]string{"test", "-overlay", dir + "/overlay.json", "-count=1", "-vet=off", "-failfast", "-timeout=5m"}, args...)...)
		if err == nil {
			return ""
		}
		if strings.Contains(out, "[build failed]") {
			t.Fatalf("the mutant does not build: %s", out)
		}
		if strings.Contains(out, "test timed out") && !hungTest.MatchString(out) {
			t.Fatalf("%s ran out of time although no test hung, which proves nothing; try a quieter machine", name)
		}
		return name + ": " + reason(out)
	}
	if regexp.MustCompile(`^\./(backup|balancer|storage/zkfiles|client|config|cli|migration|server)\b`).MatchString(touched[0]) { // the simulator does not run this code
		return tested("a test", touched...)
	}
	if *simulatorFirst {
		if failure := simulateMutant(t, dir); failure != "" {
			return failure
		}
	}
	for _, stage := range stages(touched) {
		if failure := tested(stage[0], stage[1:]...); failure != "" {
			return failure
		}
	}
	if *simulatorFirst {
		return ""
	}
	return simulateMutant(t, dir)
}

// stages returns the tests for a mutant of some packages, with the quick and likely ones first. Each is a name, followed by
// arguments for go test.
func stages(touched []string) [][]string {
	all := [][]string{append([]string{"a test", "-skip=RandomWalk|TestSearch$"}, touched...)}
	inNode := strings.HasPrefix(touched[0], "./node/") || strings.HasPrefix(touched[0], "./storage/")
	if inNode {
		all = append(all, []string{"a test of connections or the engine", "./node/clients", "./node/engine", "./node/replica"})
	} else {
		all = append(all, []string{"a short walk or search", "./zab", "-run=RandomWalk|TestSearch$"})
	}
	all = append(all, []string{"a scenario", "./node/sim", "-skip=Seeds|Mutants"})
	if inNode {
		return append(all,
			[]string{"a test of storage or links", "./storage/...", "./node/disk", "./node/peer"},
			[]string{"a test of servers", "./node", "./migration", "./server"})
	}
	return append(all,
		[]string{"a test of a rule", "./zab", "./election", "./node/replica", "./node/disk", "-skip=RandomWalk"},
		[]string{"a longer random walk", "./zab", "-run=RandomWalk", "-walks=" + strconv.Itoa(40**mutantSeeds)},
		[]string{"the search", "./zab", "-run=TestSearch$", "-search-rounds=40"})
}

// simulateMutant returns why the simulator fails with the overlay in a directory, or "" if it passes. It runs a few seeds at a time,
// so that a slow machine stays within the limit of run.
func simulateMutant(t *testing.T, dir string) string {
	const seedsAtOnce = 20
	if out, err := run(t, "go", "build", "-overlay", dir+"/overlay.json", "-o", dir+"/zabkeeper", "."); err != nil {
		t.Fatalf("the mutant does not build: %s", out)
	}
	for done := 0; done < *mutantSeeds; done += seedsAtOnce {
		seeds := min(seedsAtOnce, *mutantSeeds-done)
		if out, err := run(t, dir+"/zabkeeper", "simulate", "--from", strconv.Itoa(done+1), "--seeds", strconv.Itoa(seeds)); err != nil {
			return "the simulator: " + reason(out)
		}
	}
	return ""
}

// run runs a command in the module's directory. It gives up after ten minutes.
func run(t *testing.T, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = "../.."
	c.Env = append(os.Environ(), "ZABKEEPER_TESTS=all") // includes the long tests
	out, err := c.CombinedOutput()
	if ctx.Err() != nil {
		t.Fatalf("%s %s has not ended in ten minutes, which proves nothing on a busy machine", name, args[0])
	}
	return string(out), err
}

// reason finds the line that says why a test or a run of the simulator failed.
func reason(out string) string {
	for _, pattern := range []string{`seed [0-9]+ mode .*`, `seed [0-9]+: .*`, `panic: .*`, `--- FAIL: \S+`} {
		if found := regexp.MustCompile(pattern).FindString(out); found != "" {
			return found
		}
	}
	return "it failed, or hung"
}
