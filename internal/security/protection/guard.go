package protection

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
)

// Settings are what a server's settings say about the protections. A protection that is in neither set is omitted.
type Settings struct {
	Enforced Set
	Waived   Set // turned off explicitly
}

// Omits returns those of the due protections about which the settings say nothing.
func (s Settings) Omits(due Set) Set { return due &^ (s.Enforced | s.Waived) }

// Options describe a server at its start.
type Options struct {
	Dir string // the data directory
	// New is set if Dir has no data of this program. A File in it is then left over from an earlier server.
	New bool
	// Succeeds is set if the server takes the place of a ZooKeeper. It keeps that one's settings, whatever its leader has.
	Succeeds bool
	// Settings returns the settings in force, which a reload can change.
	Settings func() Settings
	Source   Source
	Log      zerolog.Logger
}

// Guard knows which protections a running server owes its data. It is safe for concurrent use. A nil Guard demands nothing.
type Guard struct {
	opt     Options
	due     atomic.Uint32 // a Set; hellos read it, and must not wait for the disk
	refusal atomic.Pointer[string]

	mu     sync.Mutex
	isOpen bool
	stored Set // the content of File
}

// NewGuard returns a Guard that touches no file before Open.
func NewGuard(o Options) *Guard {
	g := &Guard{opt: o}
	g.refusal.Store(new(""))
	return g
}

// Open reads and updates the file. Call it when the data directory is locked, and before the server serves.
func (g *Guard) Open() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	stored, err := Stored(g.opt.Dir)
	if err != nil {
		return err
	}
	g.stored, g.isOpen = stored, true
	if g.opt.New {
		stored = 0
	}
	g.warnOf(g.update(stored))
	return nil
}

// Reload applies the settings after a reload.
func (g *Guard) Reload() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isOpen {
		g.warnOf(g.update(0))
	}
}

// Inherit makes the protections of a leader due for a server without data. If it fails, the server must not accept data from
// that leader, because it would have forgotten them after a restart.
func (g *Guard) Inherit(leaders Set) error {
	if g == nil || g.opt.Succeeds {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.update(leaders & All)
}

// update makes further protections due, and applies the settings. mu is held.
func (g *Guard) update(further Set) error {
	settings := g.opt.Settings()
	omitted := settings.Omits(g.Due() | further)
	due := settings.Enforced | omitted
	g.due.Store(uint32(due))
	if why := g.opt.Source.Explain(omitted); why != g.Refusal() {
		g.refusal.Store(&why)
		if why != "" {
			g.opt.Log.Error().Str("why", why).Msg("serving no clients")
		}
	}
	if due == g.stored {
		return nil
	}
	if err := store(g.opt.Dir, due); err != nil {
		return fmt.Errorf("cannot record which logins and access rules this server enforces: %w", err)
	}
	g.stored = due
	return nil
}

// warnOf only logs an error, because a server must run on a full disk.
func (g *Guard) warnOf(err error) {
	if err != nil {
		g.opt.Log.Warn().Err(err).Msg("the next start may not notice a forgotten setting; a reload tries again")
	}
}

// Due returns the protections that the server enforces, or should.
func (g *Guard) Due() Set {
	if g == nil {
		return 0
	}
	return Set(g.due.Load())
}

// Refusal says why the server must serve no clients; "" if it may serve them.
func (g *Guard) Refusal() string {
	if g == nil {
		return ""
	}
	return *g.refusal.Load()
}
