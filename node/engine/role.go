package engine

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Role is the server's role in its cluster, in the words that operators see.
type Role struct {
	Mode   string // standalone, leader, follower, observer, looking, read-only
	Phase  string
	Leader zxid.ServerID
	Epoch  zxid.Epoch
	Why    string // why it does not serve clients; "" if it does

	AwaitsVoters bool // it has the data of a restored cluster, which some voters still lack
	Omits        bool // it is up to date, and only Options.Refusal keeps it from serving clients
}

// Role returns the server's role after the last step. Any goroutine may call it.
func (e *Engine) Role() Role { return *e.role.Load() }

// publishRole publishes the role if it has changed.
func (e *Engine) publishRole() {
	core := e.replica.Core()
	r := Role{Mode: string(e.currentRole()), Phase: core.Phase().String()}
	r.Leader, r.Epoch = core.Leader()
	if e.state.Mode() == state.Closed {
		r.Why = e.RoleReason()
		r.AwaitsVoters = core.Configuration().AwaitsVoters() && core.Serving()
		r.Omits = !r.AwaitsVoters && core.Serving() && e.Omission() != ""
	}
	if old := e.role.Load(); old == nil || *old != r {
		// Store a copy. Taking the address of r would move r to the heap, even in the steps that change nothing.
		changed := r
		e.role.Store(&changed)
	}
}

func (e *Engine) currentRole() role.Role {
	if e.state.Mode() == state.ReadOnly {
		return role.ReadOnly
	}
	core := e.replica.Core()
	switch core.Role() {
	case zab.Leading:
		cfg := core.Configuration()
		if e.opt.Standalone && cfg != nil && len(cfg.Members) == 1 {
			return role.Standalone
		}
		return role.Leader
	case zab.Following:
		if !core.Voter() {
			return role.Observer
		}
		return role.Follower
	default:
		return role.Looking
	}
}
