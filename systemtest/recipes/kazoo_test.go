package recipes_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// kazooEvaluator evaluates Python expressions, one on each line, with a connected client k and a dictionary d for
// variables.
const kazooEvaluator = `
import sys, logging
from kazoo.client import KazooClient
logging.disable(logging.CRITICAL)
k, d = KazooClient(hosts=sys.argv[1]), {}
k.start()
print("ready", flush=True)
for line in sys.stdin:
    try:
        print(eval(line), flush=True)
    except Exception as e:
        print(type(e).__name__, flush=True)
k.stop()
`

type kazoo struct {
	t   *testing.T
	in  io.Writer
	out *bufio.Reader
}

func startKazoo(t *testing.T, hosts string) *kazoo {
	t.Helper()
	cmd := exec.Command(processes.NeedPython(t, "kazoo"), "-c", kazooEvaluator, hosts)
	cmd.Stderr = os.Stderr
	in, out := processes.Pipes(t, cmd)
	stop := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() {
		_ = in.Close()
		_ = cmd.Wait()
		stop.Stop()
	})
	python := &kazoo{t, in, bufio.NewReader(out)}
	python.expect("ready")
	return python
}

func (python *kazoo) expect(want string) {
	python.t.Helper()
	if got, err := python.out.ReadString('\n'); strings.TrimSpace(got) != want {
		python.t.Fatalf("kazoo returned %q (%v), want %q", got, err, want)
	}
}

// run evaluates an expression, which must have this result.
func (python *kazoo) run(expression, want string) {
	python.t.Helper()
	_, err := fmt.Fprintln(python.in, expression)
	require.NoError(python.t, err)
	python.expect(want)
}

// TestKazoo checks that kazoo's recipes and zabkeeper's work together on the same paths.
func TestKazoo(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	python := startKazoo(t, c.Addresses()[0])
	session := c.Connect(t)
	t.Run("lock", func(t *testing.T) {
		lock := recipes.NewLock(session, "/lock", recipes.LockOptions{Identifier: "go"})
		python.run(`d.setdefault("l", k.Lock("/lock", "python")).acquire()`, "True")
		if _, err := lock.TryAcquire(t.Context()); !errors.Is(err, recipes.ErrTaken) {
			t.Errorf("got %v, want ErrTaken", err)
		}
		got := make(chan *recipes.Held)
		go func() {
			held, err := lock.Acquire(t.Context())
			assert.NoError(t, err)
			got <- held
		}()
		processes.Eventually(t, "both are in the queue", func() bool {
			names, err := lock.Contenders(t.Context())
			return err == nil && slices.Equal(names, []string{"python", "go"})
		})
		python.run(`d["l"].contenders()`, "['python', 'go']")
		python.run(`d["l"].release()`, "True")
		held := <-got
		python.run(`k.Lock("/lock").acquire(blocking=False)`, "False")
		assert.NoError(t, held.Release(t.Context()))
		python.run(`k.Lock("/lock").acquire(blocking=False)`, "True")
	})
	t.Run("readers and writers", func(t *testing.T) {
		lock := recipes.NewRWLock(session, "/rw", recipes.LockOptions{})
		held, err := lock.Read().Acquire(t.Context())
		require.NoError(t, err)
		python.run(`k.WriteLock("/rw").acquire(blocking=False)`, "False")
		python.run(`d.setdefault("r", k.ReadLock("/rw")).acquire(blocking=False)`, "True")
		assert.NoError(t, held.Release(t.Context()))
		if _, err := lock.Write().TryAcquire(t.Context()); !errors.Is(err, recipes.ErrTaken) {
			t.Errorf("got %v, want ErrTaken", err)
		}
		python.run(`d["r"].release()`, "True")
	})
	t.Run("semaphore", func(t *testing.T) {
		semaphore := recipes.NewSemaphore(session, "/s", 2, recipes.LockOptions{Identifier: "go"})
		held, err := semaphore.Acquire(t.Context())
		require.NoError(t, err)
		python.run(`d.setdefault("s", k.Semaphore("/s", "python", max_leases=2)).acquire(blocking=False)`, "True")
		python.run(`k.Semaphore("/s", max_leases=2).acquire(blocking=False)`, "False")
		python.run(`k.Semaphore("/s", max_leases=3).acquire(blocking=False)`, "ValueError")
		python.run(`sorted(d["s"].lease_holders())`, "['go', 'python']")
		assert.NoError(t, held.Release(t.Context()))
		python.run(`d["s"].release()`, "True")
	})
	t.Run("locking queue", func(t *testing.T) {
		queue := recipes.NewLockingQueue(session, "/jobs")
		require.NoError(t, queue.Put(t.Context(), []byte("last"), 999))
		python.run(`d.setdefault("q", k.LockingQueue("/jobs")).put(b"second")`, "None")
		python.run(`d["q"].put(b"third", 101)`, "None")
		require.NoError(t, queue.Put(t.Context(), []byte("first"), 99))
		python.run(`d["q"].get(10)`, "b'first'")
		claim, err := queue.Take(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "second", string(claim.Data))
		python.run(`d["q"].consume(), d["q"].get(10)`, "(True, b'third')")
		require.NoError(t, claim.Ack(t.Context()))
		python.run(`d["q"].consume(), len(d["q"]), d["q"].get(10)`, "(True, 1, b'last')")
	})
	t.Run("queue, counter, group, barrier", func(t *testing.T) {
		queue := recipes.NewQueue(session, "/q")
		require.NoError(t, queue.Put(t.Context(), []byte("from go"), recipes.DefaultPriority))
		python.run(`k.Queue("/q").put(b"from python", 50)`, "None")
		if data, err := queue.Take(t.Context()); string(data) != "from python" || err != nil {
			t.Errorf("got %s, %v", data, err)
		}
		python.run(`k.Queue("/q").get()`, "b'from go'")
		if n, err := recipes.NewCounter(session, "/n").Add(t.Context(), 5); n != 5 || err != nil {
			t.Errorf("got %d, %v", n, err)
		}
		python.run(`(k.Counter("/n") + 2).value`, "7")
		if n, err := recipes.NewCounter(session, "/n").Add(t.Context(), 1); n != 8 || err != nil {
			t.Errorf("got %d, %v", n, err)
		}
		group := recipes.NewGroup(session, "/g", "go")
		require.NoError(t, group.Join(t.Context()))
		python.run(`k.Party("/g", "python").join()`, "None")
		python.run(`sorted(k.Party("/g"))`, "['go', 'python']")
		if members, _, err := group.Members(t.Context()); len(members) != 2 || err != nil {
			t.Errorf("got %v, %v", members, err)
		}
		double := recipes.NewDoubleBarrier(session, "/b", 2, recipes.LockOptions{})
		entered := make(chan error, 2)
		go func() {
			entered <- double.Enter(t.Context())
			entered <- double.Leave(t.Context())
		}()
		python.run(`d.setdefault("b", k.DoubleBarrier("/b", 2)).enter()`, "None")
		// kazoo closes the barrier as soon as it begins to leave, so a participant that has not seen it open yet would wait for ever.
		require.NoError(t, <-entered)
		python.run(`d["b"].leave()`, "None")
		assert.NoError(t, <-entered)
	})
}
