package clients

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Otherwise the session's timeout would count from an earlier request.
func TestLastRequestOfAConnectionIsReported(t *testing.T) {
	for _, holds := range []bool{false, true} {
		v := newServer(t)
		active, silent := v.connected(), v.connected()
		v.sweep()
		active.call(wire.OpGetData, get("/"))
		active.left = true
		silent.left = true
		v.settle()
		if holds {
			v.s.Hold()
			v.sweep() // this report reaches no leader
			v.s.SetMode(state.ReadWrite, false)
		}
		want := []uint64{active.c.session.Load()}
		if heard := v.sweep(); !slices.Equal(heard, want) {
			t.Errorf("with a hold: %t; reported %x, want %x", holds, heard, want)
		}
		if heard := v.sweep(); len(heard) > 0 {
			t.Errorf("with a hold: %t; reported %x again", holds, heard)
		}
	}
}
