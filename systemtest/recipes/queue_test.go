package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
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
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// workerQueue, if set, makes a worker take entries from the queue at its path. The worker stops itself with SIGSTOP when it
// has claimed an entry with this value as its data.
const workerQueue = "RECIPES_WORKER_QUEUE"

// workOnQueue is the main function of such a worker. It prints each step with the entry's data and the claim's token.
func workOnQueue() {
	ctx := context.Background()
	session, err := client.DialService(ctx, client.Options{
		Servers:        []string{os.Getenv(workerServers)},
		SessionTimeout: sessionTimeout,
		OnState:        func(client.StateChange) {},
	})
	queue := recipes.NewLockingQueue(session, os.Getenv(workerPath))
	for err == nil || errors.Is(err, recipes.ErrSilence) {
		var claim *recipes.Claim
		if claim, err = queue.Take(ctx); err != nil {
			continue
		}
		step := func(name string) { phase(fmt.Sprintf("%s %s %d", name, claim.Data, claim.Token())) }
		step("took")
		if string(claim.Data) == os.Getenv(workerQueue) {
			_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		}
		time.Sleep(20 * time.Millisecond) // the work
		step("done")
		switch err = claim.Ack(ctx); {
		case err == nil:
			step("acknowledged")
		case errors.Is(err, recipes.ErrLost):
			step("lost")
			err = nil
		case errors.Is(err, recipes.ErrUnknown):
			err = nil
		}
	}
	fmt.Println("error", err)
	os.Exit(1)
}

// kazooWorker prints the same steps. After any trouble it starts over with a new session, because its queue does not track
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

// TestQueueWithKazoo kills and pauses workers and servers, while Go and kazoo workers share one queue. Every entry must be
// done, and a Go worker may acknowledge only the last claim on an entry.
func TestQueueWithKazoo(t *testing.T) {
	t.Parallel()
	const path = "/jobs"
	python := processes.NeedPython(t, "kazoo")
	cluster := processes.NewWith(t, 3, timeouts.Real)
	session := processes.Connect(t, client.Options{Servers: cluster.Addresses(), SessionTimeout: 40 * time.Second, RetryReads: true})
	queue := recipes.NewLockingQueue(session, path)
	var all []*worker
	startGo := func(pauseAt string) *worker {
		all = append(all, startWorker(t, cluster, path, workerQueue+"="+pauseAt))
		return all[len(all)-1]
	}
	startPython := func() *worker {
		all = append(all, startProcess(t, exec.Command(python, "-c", kazooWorker, strings.Join(cluster.Addresses(), ","), path)))
		return all[len(all)-1]
	}

	// A worker is paused with a claim, until a kazoo worker has done its entry.
	require.NoError(t, queue.Put(t.Context(), []byte("first"), recipes.DefaultPriority))
	goWorker := startGo("first")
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
		for tick := time.Tick(25 * time.Millisecond); producing.Err() == nil; <-tick {
			data := fmt.Sprint("job-", len(put))
			if !assert.NoError(t, queue.Put(t.Context(), []byte(data), len(put)%3)) {
				return
			}
			put = append(put, data)
		}
	})
	steady := startGo("never")
	awaitProgress := func(after string) {
		for _, w := range []*worker{goWorker, pythonWorker} {
			before := len(steps("done", w))
			processes.Eventually(t, "a worker goes on after "+after, func() bool {
				return !w.hasPrinted("error") && len(steps("done", w)) > before+2
			})
		}
	}
	for range max(1, *roundsFlag/6) {
		awaitProgress("the start")
		goWorker.kill()
		pythonWorker.kill()
		goWorker, pythonWorker = startGo("never"), startPython()
		awaitProgress("killed workers")

		leader := cluster.AwaitLeader()
		leader.Kill()
		awaitProgress("a killed leader")
		cluster.Start(leader)
		cluster.AwaitServing(leader)

		leader = cluster.AwaitLeader()
		leader.Signal(syscall.SIGSTOP)
		goWorker.signal(syscall.SIGSTOP)
		pythonWorker.signal(syscall.SIGSTOP)
		time.Sleep(sessionTimeout + 2*time.Second) // the length of the pause
		leader.Signal(syscall.SIGCONT)
		goWorker.signal(syscall.SIGCONT)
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
