//go:build linux

package elections

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// witness is a client with one session on one server. In each round it creates /queue/NAME-ROUND- with a sequence number, sets
// /NAME, and waits for the event of its watch. It retries nothing, and ends at its first error or lost connection.
type witness struct {
	name   string
	server *processes.Server
	stop   func()

	// Guarded by witnesses.mu:
	created, counted int      // the rounds whose create, and whose set, was acknowledged
	noticed          []string // the problems that it has reported since it was excused
	excused          bool     // its own server is disrupted, so it may report problems
	inDoubt          bool     // its last write may have been carried out without an answer
	ended            bool
}

// witnesses runs witnesses of all libraries. Those of kazoo and Curator live in one process each, which first prints "ready".
// It reads the lines "start NAME ADDRESS [TLS]" and "stop NAME", and prints "NAME created ROUND", "NAME counted VERSION",
// "NAME problem TEXT" and "NAME ended".
type witnesses struct {
	programs map[string]io.Writer // by library

	mu       sync.Mutex
	byName   map[string]*witness
	failures []string
}

func startLibraries(t *testing.T) *witnesses {
	t.Helper()
	python, jars := processes.NeedPython(t, "kazoo"), processes.NeedJavaClients(t)
	ws := &witnesses{programs: map[string]io.Writer{}, byName: map[string]*witness{}}
	ws.run(t, "kazoo", python, "kazoo_witness.py")
	ws.run(t, "curator", "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dzookeeper.sasl.client=false",
		"-Djdk.net.hosts.file=/dev/null", // or each connection with TLS waits for a name server
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", jars, "CuratorWitness.java")
	return ws
}

// run starts a library's process, and waits until it is ready. That has no time limit, because Java first compiles its source,
// which can take more than a minute on a busy machine.
func (ws *witnesses) run(t *testing.T, library, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = os.Stderr
	process.EndWithParent(cmd)
	in, out := processes.Pipes(t, cmd)
	ws.programs[library] = in
	lines := bufio.NewScanner(out)
	lines.Scan()
	if lines.Text() != "ready" {
		t.Fatalf("the witnesses of %s do not start; their first line is %q", library, lines.Text())
	}
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	reading.Go(func() {
		for lines.Scan() {
			name, text, _ := strings.Cut(lines.Text(), " ")
			ws.handleReport(name, text)
		}
		_ = cmd.Wait() // the end of the test kills it
	})
}

// start starts a witness of each library on a server. tls is a directory with certificates, or empty.
func (ws *witnesses) start(server *processes.Server, tls string, dial dialer) (started []*witness) {
	for _, library := range []string{"kazoo", "curator", "go"} {
		ws.mu.Lock()
		w := &witness{name: fmt.Sprintf("%s%d", library, len(ws.byName)), server: server}
		ws.byName[w.name] = w
		ws.mu.Unlock()
		if program := ws.programs[library]; program != nil {
			fmt.Fprintln(program, "start", w.name, server.Client, tls)
			w.stop = sync.OnceFunc(func() { fmt.Fprintln(program, "stop", w.name) })
		} else {
			ctx, stop := context.WithCancel(context.Background())
			w.stop = stop
			go goWitness(ctx, w.name, server.Client, dial, func(text string) { ws.handleReport(w.name, text) })
		}
		started = append(started, w)
	}
	return started
}

// handleReport handles a line of output of a witness.
func (ws *witnesses) handleReport(name, text string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.byName[name]
	if w == nil {
		ws.failures = append(ws.failures, "unexpected output: "+name+" "+text)
		return
	}
	verb, rest, _ := strings.Cut(text, " ")
	n, _ := strconv.Atoi(rest)
	switch {
	case verb == "created":
		w.created = n
	case verb == "counted" && n == w.counted+1:
		w.counted = n
	case verb == "ended":
		w.ended = true
	case verb == "problem" && w.excused:
		w.noticed = append(w.noticed, rest)
	default:
		ws.failures = append(ws.failures, fmt.Sprintf("%s: %s on server %d, after %d rounds: %s",
			time.Now().Format("15:04:05.000"), name, w.server.ID, w.counted, text))
	}
}

type dialer = func(ctx context.Context, address string) (net.Conn, error)

// goWitness is a witness that uses go-zookeeper.
func goWitness(ctx context.Context, name, address string, dial dialer, report func(string)) {
	defer report("ended")
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	connected := false
	conn, _, err := zk.Connect([]string{address}, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)),
		zk.WithDialer(func(_, address string, _ time.Duration) (net.Conn, error) { return dial(ctx, address) }),
		zk.WithEventCallback(func(e zk.Event) {
			if e.Type != zk.EventSession {
				return
			}
			if connected && ctx.Err() == nil {
				report("problem " + e.State.String())
				stop()
			}
			connected = e.State == zk.StateHasSession
		}))
	if err == nil {
		defer conn.Close()
		err = goRounds(ctx, conn, name, report)
		stop()
	}
	if err != nil {
		report("problem " + err.Error())
	}
}

func goRounds(ctx context.Context, conn *zk.Conn, name string, report func(string)) error {
	const pace, timeout = 50 * time.Millisecond, 30 * time.Second
	if _, err := conn.Create("/"+name, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		return err
	}
	for n := 1; ctx.Err() == nil; n++ {
		_, _, fired, err := conn.GetW("/" + name)
		if err != nil {
			return err
		}
		time.Sleep(pace)
		if _, err := conn.Create(fmt.Sprintf("/queue/%s-%d-", name, n), nil, zk.FlagSequence, zk.WorldACL(zk.PermAll)); err != nil {
			return err
		}
		report(fmt.Sprint("created ", n))
		stat, err := conn.Set("/"+name, nil, -1)
		if err != nil {
			return err
		}
		report(fmt.Sprint("counted ", stat.Version))
		select {
		case <-fired:
		case <-ctx.Done():
		case <-time.After(timeout):
			report("problem a watch did not fire")
		}
	}
	return nil
}
