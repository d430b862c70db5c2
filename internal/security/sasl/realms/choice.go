package realms

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
)

// Options are what a server's settings and data directory say at its start.
type Options struct {
	Dir     string // the data directory; "" if the server inherits no mode
	Stored  Mode
	Written Mode // what the settings demand; zero if they leave it open
	// HasRules is set if the server has a keytab and valid rules. Otherwise all modes have the same effect.
	HasRules bool
	// Renames is set if those rules are not just DEFAULT. Otherwise Mapped and Both have the same effect.
	Renames bool
	Log     zerolog.Logger
}

// Choice holds the mode of a running server. It is safe for concurrent use.
type Choice struct {
	opt    Options
	stored atomic.Uint32 // a Mode; logins read it, and must not wait for the disk

	mu    sync.Mutex
	heard bool // false while the stored mode may be just the default of an empty directory
}

// NewChoice returns a Choice.
func NewChoice(o Options) *Choice {
	c := &Choice{opt: o, heard: o.Stored != Both}
	c.stored.Store(uint32(o.Stored))
	return c
}

// StartEmpty stores the mode of a new cluster in a data directory that has no data. The directory keeps that mode
// unless Hear learns of an existing cluster. c may be nil.
func (c *Choice) StartEmpty() error {
	if c == nil || c.opt.Dir == "" || !c.opt.Stored.AppliesRules() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := Store(c.opt.Dir, Mapped); err != nil {
		return fmt.Errorf("cannot store how a new cluster treats Kerberos logins: %w", err)
	}
	c.stored.Store(uint32(Mapped))
	c.heard = false
	return nil
}

// DecidesNames reports whether the cluster's mode decides which names clients get: the rules rename principals, and no
// setting says whether the unmapped names stay valid. The same settings can then grant different rights in another
// cluster. c may be nil.
func (c *Choice) DecidesNames() bool {
	return c != nil && c.opt.HasRules && c.opt.Renames && c.opt.Written == 0
}

// Mode returns the mode in force.
func (c *Choice) Mode() Mode {
	if c.opt.Written != 0 {
		return c.opt.Written
	}
	return Mode(c.stored.Load())
}

// Effect returns the mode in a form that can be compared between servers: Both becomes Mapped if the rules rename
// nothing. It returns nil if the mode has no effect on this server. c may be nil.
func (c *Choice) Effect() *Mode {
	if c == nil || !c.opt.HasRules {
		return nil
	}
	mode := c.Mode()
	if mode == Both && !c.opt.Renames {
		mode = Mapped
	}
	return &mode
}

// Hear considers the mode that a member of an existing cluster has announced, and stores it if this server must adopt
// it. isEmpty says that this server has no data yet. If Hear returns an error, the server must not accept data from
// that member.
func (c *Choice) Hear(announced Mode, isEmpty bool) error {
	if c.opt.Dir == "" {
		return nil
	}
	if announced > Both { // from a later version
		announced = Provisional
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.adopts(announced, isEmpty) {
		return nil
	}
	if announced != Mode(c.stored.Load()) {
		if err := Store(c.opt.Dir, announced); err != nil {
			return fmt.Errorf("cannot store how the cluster treats Kerberos logins: %w", err)
		}
	}
	c.stored.Store(uint32(announced))
	c.heard = true
	c.logAdoption(announced)
	return nil
}

func (c *Choice) adopts(announced Mode, isEmpty bool) bool {
	stored := Mode(c.stored.Load())
	switch {
	case isEmpty && !c.heard:
		return true
	case announced == Provisional:
		return false
	case stored == Provisional:
		return true
	}
	return isEmpty && announced < stored
}

func (c *Choice) logAdoption(mode Mode) {
	switch {
	case !c.opt.HasRules || c.opt.Written != 0:
	case mode == Provisional:
		c.opt.Log.Warn().Str("next", "upgrade the other servers, or "+Advice).
			Msgf("until another server says how the cluster treats Kerberos logins, this one %s", mode)
	default:
		c.opt.Log.Info().Msgf("this server now treats Kerberos logins as its cluster does: it %s", mode)
	}
}
