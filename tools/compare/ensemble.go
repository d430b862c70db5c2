package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	ensembleSize = 3
	// serveTimeout is how long servers may take to start. A JVM with a million nodes needs long.
	serveTimeout = 3 * time.Minute
)

// options of an ensemble beyond the defaults.
type options struct {
	size  int         // 0 for ensembleSize
	lines string      // additional lines of zoo.cfg
	disk  *disks.Slow // nil for no delay
	// machines are the servers' places in a network; nil for loopback.
	machines []processes.Spec
}

// ensemble is a cluster of one peer's servers.
type ensemble struct {
	kind    *kind
	dir     string
	options options
	servers []*server
}

// newEnsemble creates an ensemble but does not start it.
func newEnsemble(k *kind, dir string, o options) (*ensemble, error) {
	if o.size == 0 {
		o.size = ensembleSize
	}
	ports, err := process.FreeHighPorts(3 * o.size)
	if err != nil {
		return nil, err
	}
	e := &ensemble{kind: k, dir: dir, options: o}
	for i := range o.size {
		s := &server{number: i + 1, dir: filepath.Join(dir, strconv.Itoa(i+1)), ports: [3]int(ports[3*i : 3*i+3])}
		s.host = "127.0.0.1"
		if o.machines != nil {
			s.host, s.enter = o.machines[i].Host, o.machines[i].Command
		}
		s.client = net.JoinHostPort(s.host, strconv.Itoa(s.ports[0]))
		if err := os.MkdirAll(filepath.Join(s.dir, "data"), 0o755); err != nil {
			return nil, err
		}
		e.servers = append(e.servers, s)
	}
	return e, nil
}

// launch starts the servers that do not run, and waits for nothing.
func (e *ensemble) launch() error {
	for _, s := range e.servers {
		if s.Running() {
			continue
		}
		command, err := e.kind.command(e, s)
		if err != nil {
			return err
		}
		launch := func() error { return s.launch(slices.Concat(s.enter, command)) }
		if e.options.disk != nil {
			err = e.options.disk.Start(launch)
		} else {
			err = launch()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// start launches the servers and waits until all of them serve.
func (e *ensemble) start(ctx context.Context) error {
	if err := e.launch(); err != nil {
		return err
	}
	return e.awaitAll(ctx, e.servers)
}

// await waits until all running servers serve.
func (e *ensemble) await(ctx context.Context) error { return e.awaitAll(ctx, e.running()) }

// awaitAll waits until these servers serve: a server may report a role a moment before it accepts sessions.
func (e *ensemble) awaitAll(ctx context.Context, servers []*server) error {
	for _, s := range servers {
		serves := func() bool { return e.kind.role(s) != "" && e.kind.probe(s) == nil }
		if err := s.await(ctx, "to serve", serveTimeout, serves); err != nil {
			return err
		}
	}
	return nil
}

// end stops the servers and keeps their data.
func (e *ensemble) end() {
	for _, s := range e.servers {
		s.End(endTimeout)
	}
}

// remove stops the servers and removes their data.
func (e *ensemble) remove() error {
	e.end()
	return os.RemoveAll(e.dir)
}

func (e *ensemble) running() []*server {
	return slices.DeleteFunc(slices.Clone(e.servers), func(s *server) bool { return s.Ended() })
}

// with returns a running server that has this role.
func (e *ensemble) with(role string) (*server, error) {
	for _, s := range e.running() {
		if e.kind.role(s) == role {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no server is the %s", role)
}

// addresses returns the client addresses of the running servers, separated by commas.
func (e *ensemble) addresses() string {
	var list []string
	for _, s := range e.running() {
		list = append(list, s.client)
	}
	return strings.Join(list, ",")
}

func (e *ensemble) pids() (pids []int) {
	for _, s := range e.running() {
		pids = append(pids, s.PID())
	}
	return pids
}
