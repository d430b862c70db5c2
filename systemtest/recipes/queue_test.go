package recipes_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// firstWithQueue is the first release with a LockingQueue. Its workers all try the first free entry.
const firstWithQueue = "0.14.0"

// libraryFiles matches all that a program needs to import the client and its recipes.
var libraryFiles = regexp.MustCompile(`^(go\.(mod|sum)|(client|wire|internal)/.*\.go)$`)

// buildWithBothLibraries builds a program of testdata with today's library, and with that of firstWithQueue.
func buildWithBothLibraries(t testing.TB, name string) (todays, released string) {
	t.Helper()
	dir := t.TempDir()
	source, err := os.ReadFile(filepath.Join("testdata", name, "main.go"))
	require.NoError(t, err)
	files := releases.Files(t, firstWithQueue, libraryFiles)
	files["main.go"] = string(source)
	for file, text := range files {
		file = filepath.Join(dir, file)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	build := func(folder, program string) string {
		program = filepath.Join(dir, program)
		out, err := exec.CommandContext(t.Context(), "go", "build", "-C", folder, "-trimpath", "-o", program).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return program
	}
	return build(filepath.Join("testdata", name), "todays"), build(dir, "released")
}

// kazooWorker prints the same steps as testdata/queueworker. After any trouble it starts over with a new session, because its queue does not track
// the connection.
const kazooWorker = `
import logging, sys, time
from kazoo.client import KazooClient
logging.disable(logging.CRITICAL)
while True:
    k = KazooClient(hosts=sys.argv[1], timeout=4)
    try:
        k.start()
        troubles = []
        k.add_listener(troubles.append)
        q = k.LockingQueue(sys.argv[2])
        while not troubles:
            data = q.get(timeout=1)
            if data is None:
                continue
            owner, claim = k.get(sys.argv[2] + "/taken/" + q.processing_element[0])
            if owner != q.id:
                break
            print("took", data.decode(), claim.czxid, flush=True)
            time.sleep(0.02)
            print("done", data.decode(), claim.czxid, flush=True)
            if not q.consume():
                break
    except Exception:
        pass
    k.stop()
    k.close()
`

// steps returns the tokens with which workers have printed a step, by the entries' data.
func steps(name string, workers ...*worker) map[string][]int64 {
	tokens := map[string][]int64{}
	for _, w := range workers {
		w.mu.Lock()
		for _, line := range w.printed {
			if words := strings.Fields(line); len(words) == 3 && words[0] == name {
				token, _ := strconv.ParseInt(words[2], 10, 64)
				tokens[words[1]] = append(tokens[words[1]], token)
			}
		}
		w.mu.Unlock()
	}
	return tokens
}

// TestQueueWithKazoo kills and pauses workers and servers, while Go workers of two versions and kazoo workers share one queue.
// Every entry must be done, and a Go worker may acknowledge only the last claim on an entry.
func TestQueueWithKazoo(t *testing.T) {
	t.Parallel()
	const path = "/jobs"
	python := processes.NeedPython(t, "kazoo")
	todays, released := buildWithBothLibraries(t, "queueworker")
	cluster := processes.NewWith(t, 3, timeouts.Real)
	session := processes.Connect(t, client.Options{Servers: cluster.Addresses(), SessionTimeout: 40 * time.Second, RetryReads: true})
	queue := recipes.NewLockingQueue(session, path)
	var all []*worker
	startGo := func(program, pauseAt string) *worker {
		all = append(all, startProcess(t, exec.Command(program, strings.Join(cluster.Addresses(), ","), path, pauseAt)))
		return all[len(all)-1]
	}
	startPython := func() *worker {
		all = append(all, startProcess(t, exec.Command(python, "-c", kazooWorker, strings.Join(cluster.Addresses(), ","), path)))
		return all[len(all)-1]
	}

	// A worker is paused with a claim, until a kazoo worker has done its entry.
	require.NoError(t, queue.Put(t.Context(), []byte("first"), recipes.DefaultPriority))
	goWorker := startGo(todays, "first")
	goWorker.await("took first")
	pythonWorker := startPython()
	pythonWorker.await("done first")
	goWorker.signal(syscall.SIGCONT)
	goWorker.await("lost first")

	put := []string{"first"}
	producing, stopProducing := context.WithCancel(t.Context())
	var producer sync.WaitGroup
	defer producer.Wait()
	defer stopProducing()
	producer.Go(func() {
		// The entries come in bursts, so that the queue is by turns idle and too long for the workers.
		for tick := time.Tick(250 * time.Millisecond); producing.Err() == nil; <-tick {
			for range 12 {
				data := fmt.Sprint("job-", len(put))
				if !assert.NoError(t, queue.Put(t.Context(), []byte(data), len(put)%3)) {
					return
				}
				put = append(put, data)
			}
		}
	})
	steady, oldWorker := startGo(todays, "never"), startGo(released, "never")
	awaitProgress := func(after string) {
		for _, w := range []*worker{goWorker, oldWorker, pythonWorker} {
			before := len(steps("done", w))
			processes.Eventually(t, "a worker goes on after "+after, func() bool {
				return !w.hasPrinted("error") && len(steps("done", w)) > before+2
			})
		}
	}
	for range max(1, *roundsFlag/6) {
		awaitProgress("the start")
		goWorker.kill()
		oldWorker.kill()
		pythonWorker.kill()
		goWorker, oldWorker, pythonWorker = startGo(todays, "never"), startGo(released, "never"), startPython()
		awaitProgress("killed workers")

		leader := cluster.AwaitLeader()
		leader.Kill()
		awaitProgress("a killed leader")
		cluster.Start(leader)
		cluster.AwaitServing(leader)

		leader = cluster.AwaitLeader()
		leader.Signal(syscall.SIGSTOP)
		goWorker.signal(syscall.SIGSTOP)
		oldWorker.signal(syscall.SIGSTOP)
		pythonWorker.signal(syscall.SIGSTOP)
		time.Sleep(sessionTimeout + 2*time.Second) // the length of the pause
		leader.Signal(syscall.SIGCONT)
		goWorker.signal(syscall.SIGCONT)
		oldWorker.signal(syscall.SIGCONT)
		pythonWorker.signal(syscall.SIGCONT)
		awaitProgress("a pause")
		cluster.AwaitServing(cluster.Servers...)
	}
	stopProducing()
	producer.Wait()
	pythonWorker.kill() // it may have forgotten a claim whose answer was lost
	processes.Eventually(t, "the queue is empty", func() bool {
		n, err := queue.Len(t.Context())
		return !steady.hasPrinted("error") && err == nil && n == 0
	})
	for _, w := range all {
		w.kill()
	}

	took, done, acknowledged := steps("took", all...), steps("done", all...), steps("acknowledged", all...)
	repeated := 0
	for _, data := range put {
		require.NotEmpty(t, done[data], "%s was lost", data)
		if tokens := acknowledged[data]; len(tokens) > 0 {
			assert.Equal(t, []int64{slices.Max(took[data])}, tokens, "only the last claim may acknowledge %s", data)
		}
		repeated += len(took[data]) - 1
	}
	t.Logf("%d entries, %d acknowledged by Go workers, %d further claims", len(put), len(acknowledged), repeated)
}

// TestQueueAtItsQuotaCanBeDrained fills a queue until Put is refused. The quota is on the whole queue, or where the manual advises.
func TestQueueAtItsQuotaCanBeDrained(t *testing.T) {
	t.Parallel()
	cluster := processes.NewWith(t, 1, "enforce_quota = true\n")
	session := cluster.Connect(t)
	for path, limited := range map[string]string{"/whole": "/whole", "/advised": "/advised/entries"} {
		require.NoError(t, session.EnsurePath(t.Context(), path+"/entries"))
		require.NoError(t, session.EnsurePath(t.Context(), path+"/taken"))
		processes.Must(t, processes.Binary, "setquota", "--server", cluster.Addresses()[0], "-N", "20", limited)
		queue := recipes.NewLockingQueue(session, path)
		entries := 0
		for ; entries < 100; entries++ {
			if err := queue.Put(t.Context(), []byte(fmt.Sprint(entries)), recipes.DefaultPriority); err != nil {
				require.ErrorIs(t, err, client.ErrQuotaExceeded)
				break
			}
		}
		require.InDelta(t, 17, entries, 3, path)
		for i := range entries {
			claim, err := queue.Take(t.Context())
			require.NoError(t, err, path)
			require.Equal(t, fmt.Sprint(i), string(claim.Data))
			require.NoError(t, claim.Ack(t.Context()), path)
		}
		left, err := queue.Len(t.Context())
		require.NoError(t, err)
		require.Zero(t, left, path)
	}
}
