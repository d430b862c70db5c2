package subtrees

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// fill creates a tidy tree with this many znodes below root. Each parent has fanOut children.
func fill(b testing.TB, c *client.Client, root string, znodes, fanOut int) {
	b.Helper()
	paths := []string{root}
	ops := new(client.Ops).Create(root, nil, client.CreateOptions{})
	for i := range znodes {
		paths = append(paths, fmt.Sprintf("%s/n%d", paths[i/fanOut], i%fanOut))
		ops.Create(paths[i+1], bytes.Repeat([]byte("x"), 64), client.CreateOptions{})
		if ops.Len() == 1000 || i == znodes-1 {
			_, err := c.Multi(b.Context(), ops)
			require.NoError(b, err)
			ops = new(client.Ops)
		}
	}
}

// cost is what one run of a command has taken.
type cost struct {
	seconds, megabytes float64
	cpuSeconds         float64
	trips              int64
	output             [sha256.Size]byte
}

var peakMemory = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

func measure(b testing.TB, program string, args ...string) cost {
	b.Helper()
	return measureCommand(b, exec.CommandContext(b.Context(), program, args...), 0, 0)
}

// lineCounter calls the function 'reached' when it has got the given number of lines.
type lineCounter struct {
	left    int
	reached func()
}

func (l *lineCounter) Write(p []byte) (int, error) {
	if l.left -= bytes.Count(p, []byte("\n")); l.left <= 0 {
		l.reached()
	}
	return len(p), nil
}

// measureCommand runs a command to its end with this status, or until it has printed linesMax lines, if that is not 0.
// It samples the memory, because the peak that wait reports includes that of this process.
func measureCommand(t testing.TB, cmd *exec.Cmd, status, linesMax int) (c cost) {
	t.Helper()
	var stderr bytes.Buffer
	output := sha256.New()
	cmd.Stdout, cmd.Stderr = output, &stderr
	if linesMax > 0 {
		cmd.Stdout = &lineCounter{linesMax, func() { _ = cmd.Process.Kill() }}
		status = -1
	}
	began := time.Now()
	require.NoError(t, cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			require.Equal(t, status, cmd.ProcessState.ExitCode(), "%v: %v: %s", cmd.Args, err, &stderr)
			c.seconds, c.output = time.Since(began).Seconds(), [sha256.Size]byte(output.Sum(nil))
			c.cpuSeconds = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
			return c
		case <-time.After(5 * time.Millisecond):
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it may just have ended
			if found := peakMemory.FindSubmatch(status); found != nil {
				kilobytes, _ := strconv.ParseFloat(string(found[1]), 64)
				c.megabytes = kilobytes / 1000
			}
		}
	}
}

// BenchmarkBesideRelease runs each command on a tidy tree of 100,000 znodes, in turns with the last
// release. It reports medians, and fails if the standard output differs.
func BenchmarkBesideRelease(b *testing.B) {
	const turns = 3
	s := startServer(b, false)
	fill(b, s.cluster.Connect(b), "/app", 100_000, 100)
	programs := []string{releases.Program(b, releases.Last(b)), processes.Binary}
	words := map[string]*strings.Replacer{}
	for _, program := range programs { // each imports its own export
		export := filepath.Join(b.TempDir(), "export.json")
		processes.Must(b, "sh", "-c", `"$0" export "$1" >"$2"`, program, s.Client+"/app", export)
		words[program] = strings.NewReplacer("SERVER", s.Client, "FILE", export)
	}
	const makeCopy, deleteCopy = "import FILE SERVER/copy", "cli SERVER deleteall /copy"
	for _, command := range []struct{ name, before, line, after string }{
		{name: "ls", line: "cli SERVER ls -R /app"},
		{name: "ls-values", line: "cli SERVER ls -R --values /app"},
		{name: "tree", line: "cli SERVER tree /app"},
		{name: "du", line: "cli SERVER du /app"},
		{name: "find", line: "cli SERVER find --data x /app"},
		{name: "export", line: "export SERVER/app"},
		{name: "diff", line: "diff SERVER/app SERVER/app"},
		{name: "import", line: makeCopy, after: deleteCopy},
		{name: "import-again", line: "import FILE SERVER/app"},
		{name: "import-replace", line: "import --replace FILE SERVER/app"},
		{name: "cp", line: "cli SERVER cp -r /app /copy", after: deleteCopy},
		{name: "deleteall", before: makeCopy, line: deleteCopy},
		{name: "setAcl", line: "cli --timeout 0 SERVER setAcl -R /app/n0 world:anyone:cdrwa"},
	} {
		b.Run(command.name, func(b *testing.B) {
			run := func(program, line string) cost {
				if line == "" {
					return cost{}
				}
				return measure(b, program, strings.Fields(words[program].Replace(line))...)
			}
			var costs [2][]cost
			for range turns {
				for i, program := range programs {
					run(processes.Binary, command.before)
					costs[i] = append(costs[i], run(program, command.line))
					run(processes.Binary, command.after)
				}
			}
			if command.name != "export" { // the release does not write the first and the last line
				require.Equal(b, costs[0][0].output, costs[1][0].output, "standard output")
			}
			for i, name := range []string{"release", "source"} {
				slices.SortFunc(costs[i], func(x, y cost) int { return cmp.Compare(x.seconds, y.seconds) })
				b.ReportMetric(costs[i][turns/2].seconds, "s-"+name)
				b.ReportMetric(costs[i][turns/2].megabytes, "MB-"+name)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

const (
	farAway = 10 * time.Millisecond
	zkCli   = "/usr/share/zookeeper/bin/zkCli.sh"
)

// BenchmarkSetACLFarAway lets both shells protect 5,000 znodes of a ZooKeeper. Half of them are parents.
func BenchmarkSetACLFarAway(b *testing.B) {
	processes.NeedProgram(b, zkCli)
	s := startServer(b, true)
	fill(b, s.cluster.Connect(b), "/app", 5000, 2)
	address := link{delay: farAway}.listen(b, s.Client)
	command := []string{"setAcl", "-R", "/app", "ip:127.0.0.1:cdrwa"}
	ours := measure(b, processes.Binary, append([]string{"cli", address}, command...)...)
	theirs := measure(b, zkCli, append([]string{"-server", address}, command...)...)
	b.ReportMetric(ours.seconds, "s-zabkeeper")
	b.ReportMetric(theirs.seconds, "s-zkCli")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkWatchBesideLocks reports how late watch -r shows a change after five seconds of busy locks.
func BenchmarkWatchBesideLocks(b *testing.B) {
	s := startServer(b, false)
	c := s.cluster.Connect(b)
	require.NoError(b, c.EnsurePath(b.Context(), "/app/locks"))
	for range 4 {
		takeLocks(b, c, "/app/locks", time.Millisecond)
	}
	address := link{delay: farAway}.listen(b, s.Client)
	for name, program := range map[string]string{"release": releases.Program(b, releases.Last(b)), "source": processes.Binary} {
		cmd := exec.CommandContext(b.Context(), program, "watch", "--server", address, "-r", "/app")
		_, out := processes.Pipes(b, cmd)
		changed := make(chan time.Time, 1)
		time.AfterFunc(5*time.Second, func() {
			changed <- time.Now()
			_, _ = c.Create(b.Context(), "/app/"+name, nil, client.CreateOptions{}) // otherwise the benchmark times out
		})
		shown := 0
		for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "created /app/"+name; {
			shown++
		}
		b.ReportMetric(float64(time.Since(<-changed).Milliseconds()), "ms-late-"+name)
		b.ReportMetric(float64(shown), "changes-"+name)
		require.NoError(b, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	}
	b.ReportMetric(0, "ns/op")
}
