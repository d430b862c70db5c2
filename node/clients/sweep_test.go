package clients

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Otherwise the session's timeout would count from an earlier request.
func TestLastRequestOfAConnectionIsReported(t *testing.T) {
	for _, holds := range []bool{false, true} {
		srv := newServer(t)
		active, silent := srv.connected(), srv.connected()
		srv.sweep()
		active.call(wire.OpGetData, get("/"))
		active.disconnected = true
		silent.disconnected = true
		srv.settle()
		if holds {
			srv.service.HoldUntilLeader()
			srv.sweep() // this report reaches no leader
			srv.service.SetMode(state.ReadWrite, false)
		}
		want := []uint64{active.conn.session.Load()}
		if active := srv.sweep(); !slices.Equal(active, want) {
			t.Errorf("with a hold: %t; reported %x, want %x", holds, active, want)
		}
		if active := srv.sweep(); len(active) > 0 {
			t.Errorf("with a hold: %t; reported %x again", holds, active)
		}
	}
}
