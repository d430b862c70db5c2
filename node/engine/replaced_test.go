package engine

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestReplacedServerServesNoClients(t *testing.T) {
	m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.ReadOnlyAfter = time.Second }, Member{ID: 1, Voter: true})
	m.run(2 * time.Second)
	// The configuration of a single server cannot change, so the engine gets another data directory instead.
	modeWith := func(directory zab.Incarnation) state.Mode {
		m.e.opt.Replica.Zab.Incarnation = directory
		m.e.updateReplacedStatus()
		m.run(3 * time.Second)
		return m.state.Mode()
	}
	if mode := modeWith(zab.Incarnation{2}); mode != state.Closed || m.e.RoleReason() != voteMoved {
		t.Errorf("while another data directory has the vote, the mode is %v, because %q", mode, m.e.RoleReason())
	}
	if mode := modeWith(zab.Incarnation{1}); mode != state.ReadWrite {
		t.Errorf("after the vote has come back, the mode is %v", mode)
	}
}
