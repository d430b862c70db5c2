package recipes_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Environment variables for workers.
const (
	workerServers = "RECIPES_WORKER_SERVERS"
	workerPath    = "RECIPES_WORKER_PATH"
	workerStop    = "RECIPES_WORKER_STOP" // the phase in which the worker stops
	workerOnce    = "RECIPES_WORKER_ONCE" // if set, the worker enters the section only once
)

// sessionTimeout is the shortest that servers allow by default.
const sessionTimeout = 4 * time.Second

// work is the main function of a worker. It enters the section, writes one record and leaves, again and again. If its
// session expires, it starts another one. It prints each phase.
func work() {
	servers := strings.Split(os.Getenv(workerServers), ",")
	for {
		session, err := client.Dial(context.Background(), client.Options{Servers: servers, SessionTimeout: sessionTimeout})
		if err != nil {
			fmt.Println("error", err)
			os.Exit(1)
		}
		for err == nil {
			err = visitSection(session, os.Getenv(workerPath))
			if err == nil && os.Getenv(workerOnce) != "" {
				_ = session.Close(context.Background())
				return
			}
		}
		if !errors.Is(err, client.ErrSessionExpired) {
			fmt.Println("error", err)
			os.Exit(1)
		}
		_ = session.Close(context.Background())
	}
}

func phase(name string) {
	fmt.Println(name)
	if os.Getenv(workerStop) == name {
		select {}
	}
}

// create creates a node. After a connection loss it tries again; the node may exist then.
func create(ctx context.Context, c *client.Client, path string, data []byte) error {
	for {
		_, err := c.Create(ctx, path, data, client.CreateOptions{})
		if errors.Is(err, client.ErrNodeExists) {
			return nil
		}
		if !errors.Is(err, client.ErrConnectionLoss) {
			return err
		}
	}
}

// visitSection visits the critical section once. It creates znodes that are named after the fencing token: their zxids show
// the order of the visits, and no visit can be recorded twice.
func visitSection(session *client.Client, path string) error {
	ctx := context.Background()
	phase("asked")
	held, err := recipes.NewLock(session, path+"/lock",
		recipes.LockOptions{Waiting: func(int) { phase("waiting") }}).Acquire(ctx)
	if err != nil {
		return err
	}
	token := strconv.FormatInt(held.Token(), 10)
	stamp := fmt.Sprintf("%d %d", os.Getpid(), time.Now().UnixNano())
	write := func(kind string) error {
		return create(ctx, session, path+"/"+kind+"/"+token, []byte(stamp))
	}
	if err := write("enter"); err != nil {
		return err
	}
	phase("inside")
	time.Sleep(5 * time.Millisecond) // the work
	if err := write("record"); err != nil {
		return err
	}
	fmt.Println("committed", token, stamp)
	phase("written")
	if err := write("leave"); err != nil {
		return err
	}
	return held.Release(ctx)
}

// worker is a worker process, seen from the test.
type worker struct {
	t   *testing.T
	cmd *exec.Cmd

	mu        sync.Mutex
	printed   []string
	committed map[string]string // stamps by token
	ended     chan struct{}
}

func startWorker(t *testing.T, c *processes.Cluster, path string, settings ...string) *worker {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(append(os.Environ(), workerServers+"="+strings.Join(c.Addresses(), ","),
		workerPath+"="+path), settings...)
	return startProcess(t, cmd)
}

// startProcess starts any program as a worker, and collects what it prints.
func startProcess(t *testing.T, cmd *exec.Cmd) *worker {
	t.Helper()
	w := &worker{t: t, cmd: cmd, committed: map[string]string{}, ended: make(chan struct{})}
	w.cmd.Stderr = os.Stderr
	_, out := processes.Pipes(t, w.cmd)
	go func() {
		defer close(w.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			w.mu.Lock()
			w.printed = append(w.printed, lines.Text())
			if f := strings.SplitN(lines.Text(), " ", 3); f[0] == "committed" {
				w.committed[f[1]] = f[2]
			}
			w.mu.Unlock()
		}
		_ = w.cmd.Wait()
	}()
	t.Cleanup(w.kill)
	return w
}

func (w *worker) kill() {
	_ = w.cmd.Process.Kill()
	<-w.ended
}

func (w *worker) signal(s syscall.Signal) { _ = w.cmd.Process.Signal(s) }

func (w *worker) hasPrinted(phase string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.printed {
		if strings.HasPrefix(s, "error") {
			w.t.Fatal(s)
		}
		if s == phase || strings.HasPrefix(s, phase+" ") {
			return true
		}
	}
	return false
}

// await waits until the worker has reached a phase.
func (w *worker) await(phase string) {
	w.t.Helper()
	processes.Eventually(w.t, "a worker has printed "+phase, func() bool { return w.hasPrinted(phase) })
}
