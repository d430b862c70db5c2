// Package state holds the data that a server's event loop shares with its clients' connections: the
// replicated state behind its lock, and the mode in which the server serves clients.
package state

import (
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/window"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Mode says which new clients a server accepts. It is the serving state as clients and operators see it: a server that
// keeps its clients connected while it waits for a leader is Closed.
type Mode uint32

// The modes.
const (
	Closed    = Mode(serving.Closed)    // no clients, because there is no leader
	ReadWrite = Mode(serving.ReadWrite) // all clients
	ReadOnly  = Mode(serving.ReadOnly)  // read-only clients
	Hidden    = Mode(serving.Hidden)    // only operators, because the tree is a copy of another cluster's
	Mirrored  = Mode(serving.Mirrored)  // all clients, but they may only read the copy of another cluster's tree
)

// Shared is the replicated state. Readers hold the read lock. Only the event loop changes the state, with the
// write lock.
type Shared struct {
	sync.RWMutex
	// Watches guards the registry of watches while the state is only read-locked.
	Watches sync.Mutex

	current  *replica.State
	applied  atomic.Uint64
	format3  atomic.Bool
	serving  serving.Machine
	baseline window.IdleWriteLatency
	disks    diskspace.TreeLimit
}

// New returns a Shared with this initial state.
func New(s *replica.State) *Shared {
	shared := &Shared{}
	shared.Replace(s)
	return shared
}

// Current returns the state. The caller must hold a lock while using it.
func (s *Shared) Current() *replica.State { return s.current }

// Replace replaces the state, for example with a snapshot from the leader. The caller must hold the write lock.
func (s *Shared) Replace(next *replica.State) {
	s.current = next
	s.PublishApplied()
}

// PublishApplied publishes the last applied zxid and the data format. The caller must hold the write lock.
func (s *Shared) PublishApplied() {
	if s.current.Tree.Format3() {
		// Publish the format before the zxid, because a client that has seen this zxid may rely on the format.
		s.format3.Store(true)
	}
	s.applied.Store(uint64(s.current.Zxid))
}

// UsesFormat3 returns Tree.Format3 without a lock.
func (s *Shared) UsesFormat3() bool { return s.format3.Load() }

// Applied returns the last applied zxid without a lock.
func (s *Shared) Applied() zxid.Zxid { return zxid.Zxid(s.applied.Load()) }

// ServingState returns the serving state, for the server's own packages.
func (s *Shared) ServingState() *serving.Machine { return &s.serving }

// IdleWriteLatency returns how long a write takes on an idle cluster, for the server's own packages.
func (s *Shared) IdleWriteLatency() *window.IdleWriteLatency { return &s.baseline }

// DiskLimit returns how large a tree the cluster's disks can carry, for the server's own packages.
func (s *Shared) DiskLimit() *diskspace.TreeLimit { return &s.disks }

// Mode returns the current mode.
func (s *Shared) Mode() Mode {
	current := s.serving.State()
	if current == serving.Holding {
		return Closed
	}
	return Mode(current)
}
