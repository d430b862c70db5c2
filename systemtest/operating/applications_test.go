package operating

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// application is a program with three sessions. Two contend for ROOT/lock, and the holder keeps it until its library says that it is
// lost, or until the command "pass". The third watches ROOT/data/config, and uses ROOT/data/queue for "put ITEM" and "take". It reports:
//
//	hold NAME TOKEN   a contender believes that it has the lock, also again after a lost connection
//	drop NAME         it no longer does
//	saw VALUE, put ITEM, took ITEM
type application struct {
	t           *testing.T
	root        string
	sendCommand func(command string)

	mu     sync.Mutex
	holder string
	last   string // the last holder
	token  int64
	saw    string   // the last value that it has seen
	done   []string // puts and takes
}

// report checks the locks: there is one holder, and each has a higher token.
func (a *application) report(line string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch words := strings.Fields(line); words[0] {
	case "hold":
		token, _ := strconv.ParseInt(words[2], 10, 64)
		if a.holder != "" && a.holder != words[1] {
			a.t.Errorf("%s: %s and %s hold the lock", a.root, a.holder, words[1])
		}
		if token < a.token || token == a.token && a.last != words[1] {
			a.t.Errorf("%s: token 0x%x after 0x%x", a.root, token, a.token)
		}
		a.holder, a.last, a.token = words[1], words[1], token
	case "drop":
		if a.holder == words[1] {
			a.holder = ""
		}
	case "saw":
		a.saw = words[1]
	default:
		a.done = append(a.done, line)
	}
}

func (a *application) await(what string, holds func() bool) {
	a.t.Helper()
	processes.Eventually(a.t, a.root+": "+what, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return holds()
	})
}

func (a *application) awaitValue(value string) {
	a.t.Helper()
	a.await("the watch shows "+value, func() bool { return a.saw == value })
}

// do sends a command about the queue, and waits for its report.
func (a *application) do(command, report string) {
	a.t.Helper()
	a.sendCommand(command)
	a.await(report, func() bool { return slices.Contains(a.done, report) })
}

// awaitNextHolder waits until the lock has had a holder, and has another one.
func (a *application) awaitNextHolder() {
	a.t.Helper()
	var before int64
	a.await("the lock has a holder", func() bool { before = a.token; return a.holder != "" })
	a.sendCommand("pass")
	a.await("the lock has a new holder", func() bool { return a.holder != "" && a.token > before })
}

// startProgram runs an application in another process.
func startProgram(t *testing.T, root string, servers []string, command ...string) *application {
	t.Helper()
	cmd := exec.Command(command[0], append(command[1:], strings.Join(servers, ","), root)...)
	process.EndWithParent(cmd)
	cmd.Stderr = t.Output()
	in, out := processes.Pipes(t, cmd)
	a := &application{t: t, root: root, sendCommand: func(command string) { _, _ = io.WriteString(in, command+"\n") }}
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			a.report(lines.Text())
		}
	})
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		reading.Wait()
		_ = cmd.Wait() // it was killed
	})
	return a
}

// curatorCommand compiles the application on Curator.
func curatorCommand(t *testing.T) []string {
	t.Helper()
	classPath := processes.Compile(t, processes.NeedJavaClients(t), "CuratorApplication.java")
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "CuratorApplication"}
}

// goApplication is the application on this module's client.
type goApplication struct {
	*application
	servers        []string
	passes, queued chan string

	holding sync.Mutex
	held    map[string]*recipes.Held // by contender
}

func startGo(t *testing.T, root string, servers []string) *application {
	g := &goApplication{application: &application{t: t, root: root}, servers: servers, passes: make(chan string, 1), queued: make(chan string, 1),
		held: map[string]*recipes.Held{}}
	g.sendCommand = func(command string) {
		if command == "pass" {
			g.passes <- command
		} else {
			g.queued <- command
		}
	}
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	for _, name := range []string{"a", "b"} {
		all.Go(func() { g.repeat(func(ctx context.Context, k *client.Client) error { return g.hold(ctx, k, name) }) })
	}
	all.Go(func() { g.repeat(g.watch) })
	return g.application
}

// repeat calls work until the test ends, with a new session after each error.
func (g *goApplication) repeat(work func(context.Context, *client.Client) error) {
	for ctx := g.t.Context(); ctx.Err() == nil; {
		k, err := client.Dial(ctx, client.Options{Servers: g.servers, SessionTimeout: 4 * time.Second, OnState: func(client.StateChange) {}})
		if err != nil {
			continue
		}
		for err == nil {
			err = work(ctx, k)
		}
		closing, cancel := context.WithTimeout(ctx, time.Second)
		_ = k.Close(closing) // otherwise, it expires
		cancel()
	}
}

func (g *goApplication) hold(ctx context.Context, k *client.Client, name string) error {
	held, err := recipes.NewLock(k, g.root+"/lock", recipes.LockOptions{}).Acquire(ctx)
	if err != nil {
		return err
	}
	g.holding.Lock()
	for other, h := range g.held {
		if h.Err() != nil { // its goroutine may not have run yet
			g.report("drop " + other)
		}
	}
	g.held[name] = held
	g.report(fmt.Sprint("hold ", name, " ", held.Token()))
	g.holding.Unlock()
	select {
	case <-held.Lost():
		err = held.Err()
	case <-ctx.Done():
		err = ctx.Err()
	case <-g.passes:
	}
	g.report("drop " + name)
	if err != nil {
		return err
	}
	return held.Release(ctx)
}

// watch reports the value, and serves the queue until the value changes.
func (g *goApplication) watch(ctx context.Context, k *client.Client) error {
	_, found, changed, err := k.ExistsW(ctx, g.root+"/data/config")
	value := []byte("nothing")
	if found {
		value, _, err = k.Get(ctx, g.root+"/data/config")
	}
	if err != nil {
		return err
	}
	g.report("saw " + string(value))
	for queue := recipes.NewQueue(k, g.root+"/data/queue"); err == nil; {
		select {
		case e := <-changed:
			return e.Err
		case <-ctx.Done():
			return ctx.Err()
		case command := <-g.queued:
			report := command
			if item, puts := strings.CutPrefix(command, "put "); puts {
				err = queue.Put(ctx, []byte(item), recipes.DefaultPriority)
			} else {
				value, err = queue.Take(ctx)
				report = "took " + string(value)
			}
			if err == nil {
				g.report(report)
			} else {
				g.queued <- command // for the next session
			}
		}
	}
	return err
}
