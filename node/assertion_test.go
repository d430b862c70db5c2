package node

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// brokenWorker is a worker that violates an invariant.
type brokenWorker struct{}

func (brokenWorker) Step() worker.Next { panic("an invariant does not hold") }

// TestBrokenInvariantEndsProcess: a server that detects a bug in itself must end with a message, so that it
// can be restarted. The test runs itself as the server.
func TestBrokenInvariantEndsProcess(t *testing.T) {
	t.Parallel()
	const where = "ZABKEEPER_TEST_ASSERTION"
	fail := map[string]func(*Node){
		"event loop": func(n *Node) { n.engine.RunInLoop(func(*replica.Replica) { panic("an invariant does not hold") }) },
		"event loop, with the state locked": func(n *Node) {
			n.engine.RunInLoop(func(*replica.Replica) {
				n.state.Lock()
				defer n.state.Unlock()
				panic("an invariant does not hold")
			})
		},
		"event loop, on the goroutine of a link": func(n *Node) {
			n.loop.mu.Lock() // the usual loop waits
			l := loop{engine: n.engine, host: n.host, signal: make(chan struct{}, 1), open: true}
			defer func() { // a link delivers what it has received when it ends
				n.engine.Post(func() { n.state.Lock() })
				l.stepInlineOrSignal(true)
			}()
			n.engine.Post(func() {
				n.state.Lock() // and does not release it
				panic("an invariant does not hold")
			})
			l.step()
		},
		"another worker": func(n *Node) { n.host.Start("broken", brokenWorker{}) },
	}
	if f := fail[os.Getenv(where)]; f != nil {
		c := newCluster(t, 1)
		c.awaitServing()
		go f(c.nodes[0])
		select {} // the test's own time limit ends it
	}
	for name := range fail {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			child := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestBrokenInvariantEndsProcess$")
			child.Env = append(os.Environ(), where+"="+name, "TMPDIR="+t.TempDir()) // the child does not clean up
			var stderr strings.Builder
			child.Stderr = &stderr
			err := child.Run()
			if ctx.Err() != nil || err == nil || !strings.Contains(stderr.String(), "panic: an invariant does not hold") {
				t.Errorf("got %v, %v, with this on stderr: %.2000s", err, ctx.Err(), stderr.String())
			}
		})
	}
}
