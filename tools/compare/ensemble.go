package main

import (
	"context"
	"errors"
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
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	ensembleSize = 3
	loopback     = "127.0.0.1"
	// serveTimeout is how long servers may take to start. A JVM with a million nodes is slow.
	serveTimeout = 3 * time.Minute
	// stopTimeout is how long a server has to end after it was asked to.
	stopTimeout = 20 * time.Second
)

// options of an ensemble beyond the defaults.
type options struct {
	size          int    // 0 means ensembleSize
	extraSettings string // additional lines of zoo.cfg
	slowSyncs     bool   // a measure can delay the servers' syncs
	// roundTrip, unless it is 0, gives the ensemble its own network. After the warm-up, lab.prepare sets the round-trip
	// time between the servers to this value.
	roundTrip time.Duration
	tls       bool // for the load generator and between servers
	memoryMiB int  // of each server; 0 means no limit
	largeTree bool // ZooKeeper needs more than its usual heap, and gets Java's default
}

// ensemble is a cluster of one peer's servers.
type ensemble struct {
	kind        *kind
	dir         string
	options     options
	servers     []*processes.Server
	links       *network.Namespaces // nil without options.roundTrip
	disk        *disks.Slow         // nil without options.slowSyncs
	securePorts []int               // in the order of the servers; only open with options.tls
}

// newEnsemble creates an ensemble but does not start it.
func newEnsemble(k *kind, dir string, opts options) (*ensemble, error) {
	if opts.size == 0 {
		opts.size = ensembleSize
	}
	ports, err := process.FreeHighPorts(4 * opts.size)
	if err != nil {
		return nil, err
	}
	servers := &ensemble{kind: k, dir: dir, options: opts, securePorts: ports[3*opts.size:]}
	if opts.tls {
		if err := servers.makeCertificates(); err != nil {
			return nil, err
		}
	}
	if opts.roundTrip > 0 {
		if servers.links, err = network.Open(opts.size); err != nil {
			return nil, err
		}
	}
	if opts.slowSyncs {
		if servers.disk, err = disks.NewSlow(); err != nil {
			return nil, errors.Join(err, servers.remove())
		}
	}
	for i := range opts.size {
		spec := processes.Spec{Host: loopback}
		if servers.links != nil {
			spec = servers.links.Specs()[i]
		}
		spec.Ports = [3]int(ports[3*i : 3*i+3])
		s := processes.NewServer(i+1, filepath.Join(dir, strconv.Itoa(i+1)), spec)
		s.WorkDir = s.Dir
		s.OwnGroup = true // Ctrl-C is for this program, which then ends its servers in order
		if err := os.MkdirAll(s.Data, 0o755); err != nil {
			return nil, errors.Join(err, servers.remove())
		}
		servers.servers = append(servers.servers, s)
	}
	return servers, nil
}

// launch starts the servers that do not run, and waits for nothing.
func (e *ensemble) launch() error {
	for _, server := range e.servers {
		if server.Running() {
			continue
		}
		command, err := e.kind.command(e, server)
		if err != nil {
			return err
		}
		server.Args = command
		if e.disk != nil {
			err = e.disk.Start(server.Launch)
		} else {
			err = server.Launch()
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

// awaitAll waits until these servers serve clients. It also makes a test write, because a server may report a role a
// moment before it accepts sessions.
func (e *ensemble) awaitAll(ctx context.Context, servers []*processes.Server) error {
	for _, s := range servers {
		serves := func() bool { return e.kind.role(s) != "" && e.kind.probe(s) == nil }
		if err := await(ctx, s, "to serve", serves); err != nil {
			return err
		}
	}
	return nil
}

// await polls until condition returns true, the server ends, or serveTimeout has passed.
func await(ctx context.Context, s *processes.Server, what string, condition func() bool) error {
	if err := s.Await(ctx, serveTimeout, condition); err != nil {
		return fmt.Errorf("server %d: %s: %w", s.ID, what, err)
	}
	return nil
}

// stop stops the servers and keeps their data.
func (e *ensemble) stop() {
	for _, s := range e.servers {
		s.End(stopTimeout)
	}
}

// remove stops the servers and removes their data and their network.
func (e *ensemble) remove() error {
	e.stop()
	if e.links != nil {
		e.links.Close()
	}
	if e.disk != nil {
		e.disk.Close()
	}
	return os.RemoveAll(e.dir)
}

func (e *ensemble) running() []*processes.Server {
	return slices.DeleteFunc(slices.Clone(e.servers), func(s *processes.Server) bool { return s.Ended() })
}

// serverWithRole returns a running server that has this role.
func (e *ensemble) serverWithRole(role string) (*processes.Server, error) {
	for _, s := range e.running() {
		if e.kind.role(s) == role {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no server is the %s", role)
}

// addresses returns the addresses of the running servers for the load generator, separated by commas.
func (e *ensemble) addresses() string {
	var list []string
	for _, s := range e.running() {
		address := s.Client
		if e.options.tls {
			address = net.JoinHostPort(s.Host, strconv.Itoa(e.securePorts[s.ID-1]))
		}
		list = append(list, address)
	}
	return strings.Join(list, ",")
}

func (e *ensemble) pids() (pids []int) {
	for _, s := range e.running() {
		pids = append(pids, s.PID())
	}
	return pids
}
