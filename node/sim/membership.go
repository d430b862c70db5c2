package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// requestRandomReconfig asks a server to change the membership at random: some servers leave, some join as
// voters or observers. The cluster may refuse.
func (w *World) requestRandomReconfig(s *server, r *rand.Rand) {
	if !s.up || !s.serving() || w.params.spares == 0 || slices.ContainsFunc(w.servers,
		func(o *server) bool { return o.damaged }) {
		return // operators do not remove voters while a disk waits for its replacement
	}
	if w.network.twins != nil {
		return // operators also leave the members alone while a machine waits for its replacement
	}
	var joining, leaving []string
	for _, o := range w.servers {
		switch r.IntN(6) {
		case 0:
			leaving = append(leaving, fmt.Sprint(o.id))
		case 1, 2:
			row := o.row()
			row.Observer = r.IntN(5) == 0
			joining = append(joining, row.Line())
		}
	}
	s.submitReconfig(joining, leaving)
}

// submitReconfig submits an operator's request that servers join or move, and that others leave.
func (s *server) submitReconfig(joining, leaving []string) {
	w := s.w
	s.requests++
	req := wire.ReconfigRequest{
		Joining:  []byte(strings.Join(joining, ",")),
		Leaving:  []byte(strings.Join(leaving, ",")),
		ConfigID: -1,
	}
	txn := tree.AppendTransaction(nil, &tree.Transaction{
		Op:       tree.OpReconfig,
		Settings: tree.SettingOperator,
		Origin:   s.id,
		Request:  tree.RequestNumber(s.run, s.requests),
		Body:     req.Append(nil),
	})
	w.reconfiguresUntil = w.sched.now + 4*w.conditions.roundTripUs()
	w.trace("server %d is asked to let %v join and %v leave", s.id, joining, leaving)
	s.runInLoop(func(r *replica.Replica) { r.Submit(txn) })
}
