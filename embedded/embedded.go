// Package embedded runs a server inside a Go program. It is meant for tests, and for programs
// that need a coordination service of their own.
//
// A test needs one line and runs against the same code as in production:
//
//	address := embedded.Start(t)
//
// StartCluster starts several servers. A test can then stop some of them, and expire sessions on demand. A clienttest.Link
// cuts one client off. Inside a bubble of testing/synctest, use the server of package clienttest instead.
//
// Tests in other languages start 'zabkeeper serve --ephemeral', which prints its address.
package embedded

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/files/ospath"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
)

const (
	// startTimeout is how long a server may take to start.
	startTimeout = time.Minute
	// segmentBytes is small, because the log allocates whole segments.
	segmentBytes = 1 << 20
	// sessionMinMs is low, so that tests can let a session expire.
	sessionMinMs = 500
	sessionMaxMs = 60_000
	// reapIntervalMs is short, so that tests can see empty containers being deleted.
	reapIntervalMs = 1000
)

// Options say where a server stores its data and listens. The zero value is an in-memory server
// on a free port of this machine.
type Options struct {
	// Dir is the data directory. Its parent must exist. If Dir is empty, the server keeps its data
	// in memory, and loses it when it ends.
	Dir string
	// Address is where clients connect: HOST:PORT, with port 0 for a free one.
	Address string
}

// Server is a running server. It forms a cluster of one.
type Server struct{ node *node.Node }

// New starts a server and waits until it serves clients.
func New(o Options) (*Server, error) {
	if inBubble() {
		return nil, errBubble
	}
	var disk vfs.FS = vfs.OS{}
	if o.Dir == "" {
		disk = vfs.NewMemory()
	}
	dir, err := stablePath(cmp.Or(o.Dir, "/data"))
	if err != nil {
		return nil, err
	}
	n, err := node.Open(nodeOptions(disk, dir, cmp.Or(o.Address, "127.0.0.1:0")))
	if err != nil {
		return nil, err
	}
	s := &Server{n}
	for began := time.Now(); !n.ServesReadWrite(); {
		select {
		case <-n.Done():
			return nil, fmt.Errorf("the server ended: %w", n.Close())
		case <-time.After(time.Millisecond):
		}
		if time.Since(began) > startTimeout {
			return nil, errors.Join(fmt.Errorf("the server did not start within %v", startTimeout), n.Close())
		}
	}
	return s, nil
}

var errBubble = errors.New("an embedded server cannot run inside synctest, because its sockets would stop the fake clock; " +
	"use the server of package client/clienttest there")

// inBubble reports whether the caller runs under testing/synctest, whose fake clock has no monotonic reading.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0) //nolint:staticcheck // Equal would ignore the monotonic reading
}

// stablePath returns a path that still leads to dir after the program has changed its working directory. That matters
// because a server stops if the path of its directory leads elsewhere.
func stablePath(dir string) (string, error) {
	if !ospath.IsRelative(dir) {
		return dir, nil
	}
	return ospath.Absolute(dir)
}

// historyBytes is the default of watch_history_bytes.
const historyBytes = 8 << 20

// nodeOptions returns the options of a server that is alone.
func nodeOptions(disk vfs.FS, dir, address string) node.Options {
	_, onDisk := disk.(vfs.OS)
	return node.Options{
		ID:              1,
		Members:         []engine.Member{{ID: 1, Voter: true}},
		DataDir:         dir,
		FS:              disk,
		SegmentBytes:    segmentBytes,
		WatchDisk:       onDisk,
		ClientAddress:   address,
		MinSessionMs:    sessionMinMs,
		MaxSessionMs:    sessionMaxMs,
		HistoryBytes:    historyBytes,
		Reaping:         replica.ReaperOptions{Interval: reapIntervalMs},
		Settings:        tree.SettingExtendedTypes | tree.SettingEnforceQuota,
		FourLetterWords: []string{"*"},
		Operators: []netip.Prefix{
			netip.MustParsePrefix("127.0.0.0/8"),
			netip.MustParsePrefix("::1/128"),
		},
		Version: "3.9.4-zabkeeper-embedded",
		Program: "embedded",
		Log:     zerolog.Nop(),
	}
}

// Address returns where clients connect.
func (s *Server) Address() string { return s.node.ClientAddr().String() }

// Close stops the server. Each client first gets the replies to the requests that the server has accepted.
func (s *Server) Close() error {
	s.node.Drain()
	return s.node.Close()
}

// TB has the methods of *testing.T that Start needs.
type TB interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// Start starts an in-memory server for a test and returns its address. The server stops when the
// test ends.
func Start(t TB) (address string) {
	t.Helper()
	s, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	})
	return s.Address()
}
