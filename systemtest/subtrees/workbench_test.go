package subtrees

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// smallMax limits /small and the transaction of multi, which must fit into one request.
const smallMax = 1000

// workbench is a server with the trees that jobs use, and a link to it that counts round trips.
type workbench struct {
	server *server
	znodes int
	trips  tripCounter
	words  *strings.Replacer
}

func newWorkbench(t *testing.T, isZooKeeper bool, shape string, znodes int, delay time.Duration) *workbench {
	require.Contains(t, shapes, shape)
	w := &workbench{server: startServer(t, isZooKeeper), znodes: znodes}
	dir := t.TempDir()
	write := func(name, format string, paths []string) string {
		var text strings.Builder
		for _, path := range paths {
			fmt.Fprintf(&text, format+"\n", path)
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text.String()), 0o600))
		return filepath.Join(dir, name)
	}
	export := func(name, letter string, paths []string) string {
		return write(name, `{"path":%q,"text":"`+strings.Repeat(letter, 100)+`"}`, append([]string{"/"}, paths...))
	}
	paths := shapes[shape](znodes)
	small := paths[:min(znodes/10, smallMax)]
	w.words = strings.NewReplacer(
		"SERVER", w.server.Client,
		"LINK", link{delay: delay, trips: &w.trips}.listen(t, w.server.Client),
		"DATA", w.server.Data,
		"BACKUPS", filepath.Join(dir, "backups"),
		"EXPORT", export("app.json", "x", paths),
		"OTHER", export("other.json", "y", paths),
		"SMALL", export("small.json", "x", small),
		"SETS", write("sets.txt", "set /small%s value", small),
		"GETS", write("gets.txt", "get /small%s", small),
	)
	w.prepare(t, "import EXPORT SERVER/app")
	if !isZooKeeper {
		w.prepare(t, "import EXPORT SERVER/same", "import OTHER SERVER/other", "import SMALL SERVER/small")
	}
	return w
}

func (w *workbench) prepare(t *testing.T, lines ...string) {
	for _, line := range lines {
		processes.Must(t, append([]string{processes.Binary}, strings.Fields(w.words.Replace(line))...)...)
	}
}

// measure runs a program for a job. A last word that begins with < names its input. PZXID stands for that of the last word.
func (w *workbench) measure(t *testing.T, j job, program, line string) cost {
	args := strings.Fields(w.words.Replace(line))
	cmd := exec.CommandContext(t.Context(), program, args...)
	if file, isInput := strings.CutPrefix(args[len(args)-1], "<"); isInput {
		input, err := os.Open(file)
		require.NoError(t, err)
		defer input.Close()
		cmd.Stdin, cmd.Args = input, cmd.Args[:len(cmd.Args)-1]
	}
	linesMax := 0
	if j.endless {
		linesMax = w.znodes + 1
	}
	w.prepare(t, j.before...)
	if i := slices.Index(cmd.Args, "PZXID"); i >= 0 {
		stat, _, err := w.server.cluster.Connect(t).Exists(t.Context(), args[len(args)-1])
		require.NoError(t, err)
		cmd.Args[i] = fmt.Sprintf("%#x", stat.Pzxid)
	}
	trips, serverTime := w.trips.Load(), cpuSecondsOf(t, w.server.PID())
	c := measureCommand(t, cmd, j.status, linesMax)
	c.trips = w.trips.Load() - trips
	c.cpuSeconds += cpuSecondsOf(t, w.server.PID()) - serverTime
	w.prepare(t, j.after...)
	return c
}

func cpuSecondsOf(t *testing.T, pid int) float64 {
	usage, err := process.Read(pid)
	if runtime.GOOS == "linux" { // elsewhere, the time is unknown
		require.NoError(t, err)
	}
	return usage.CPU.Seconds()
}

// recipeLine has the arguments of the programs that run a recipe. A recipe has a participant for every ten znodes.
func (w *workbench) recipeLine(j job) string { return fmt.Sprint(j.name, " LINK ", w.znodes/10) }

func (w *workbench) run(t *testing.T, j job) cost {
	if j.line == "RECIPE" {
		return w.measure(t, j, os.Args[0], helperArgument+" "+w.recipeLine(j))
	}
	return w.measure(t, j, processes.Binary, j.line)
}

func (w *workbench) walkPlainly(t *testing.T, requests int) cost {
	return w.measure(t, job{}, os.Args[0], helperArgument+" walk LINK "+strconv.Itoa(requests))
}

// TestRoundTrips: no command waits much more often than a plain walk. The delay is long, so that the time that a busy
// machine needs for a batch of requests does not count as further round trips.
func TestRoundTrips(t *testing.T) {
	w := newWorkbench(t, false, "kafka", 1100, 20*time.Millisecond)
	plain := map[int]int64{}
	for _, j := range jobs {
		if j.requests == 0 {
			continue
		}
		if plain[j.requests] == 0 {
			plain[j.requests] = w.walkPlainly(t, j.requests).trips
		}
		trips := w.run(t, j).trips
		t.Logf("%s: %d round trips, and %d for a plain walk", j.name, trips, plain[j.requests])
		assert.LessOrEqual(t, trips, 4*plain[j.requests], j.name)
	}
}

// TestRoundTripsOfDeepDiff: in a chain of znodes, no two reads share a round trip, apart from those of the two sides.
func TestRoundTripsOfDeepDiff(t *testing.T) {
	w := newWorkbench(t, false, "deep", 30, 20*time.Millisecond)
	diff := jobs[slices.IndexFunc(jobs, func(j job) bool { return j.name == "diff" })]
	assert.LessOrEqual(t, w.run(t, diff).trips, 4*w.walkPlainly(t, diff.requests).trips)
}

// TestRoundTripsOfCounters: raising one counter takes three round trips, which many counters share.
func TestRoundTripsOfCounters(t *testing.T) {
	const queues = 500
	w := newWorkbench(t, false, "queues", 2*queues, 20*time.Millisecond)
	for _, j := range jobs {
		if j.name == "import" || j.name == "backup restore of a deletion" {
			assert.Less(t, w.run(t, j).trips, int64(queues/3), j.name)
		}
	}
}

// TestRoundTripsOfManyParents: a new znode needs its parent's ACL, and many parents share the round trips for that.
func TestRoundTripsOfManyParents(t *testing.T) {
	const (
		parents = 500
		acl     = "ip:127.0.0.0/8:cdrwa"
	)
	w := newWorkbench(t, false, "wide", parents, 20*time.Millisecond)
	w.prepare(t, "cli SERVER setAcl -R /app "+acl)
	for child, c := range map[string]struct{ command, lines string }{
		"unlisted": {"import LINK/app", `{"path":"PARENT/unlisted"}`},
		"listed":   {"import LINK/app", `{"path":"PARENT","text":"` + strings.Repeat("x", 100) + `"} {"path":"PARENT/listed"}`},
		"multi":    {"cli LINK multi", "create /appPARENT/multi"},
	} {
		var text strings.Builder
		for _, parent := range shapes["wide"](parents) {
			text.WriteString(strings.ReplaceAll(c.lines, "PARENT", parent) + "\n")
		}
		file := filepath.Join(t.TempDir(), "input")
		require.NoError(t, os.WriteFile(file, []byte(text.String()), 0o600))
		assert.Less(t, w.run(t, job{line: c.command + " <" + file}).trips, int64(parents/3), child)
		shown, err := processes.Run("cli", w.server.Client, "getAcl", "/app/n7/"+child)
		require.NoError(t, err)
		assert.Contains(t, shown, "127.0.0.0/8", child)
	}
}
