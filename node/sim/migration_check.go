package sim

import (
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// inactivePeriod is a period in which another cluster is in charge of the tree: either the original from which this
// cluster copies it, or a cluster that is about to take over.
type inactivePeriod struct {
	from, to zxid.Zxid // the first and the last record known to belong to the period
	copying  bool
	ended    int64 // when the first server learned that the period had ended; 0 before that
}

// trackInactivePeriods follows whether the cluster is in charge of its tree, according to the server with the newest state.
func (ch *checker) trackInactivePeriods(s *server) {
	st := s.state.Current()
	if st.Zxid <= ch.newestState {
		return
	}
	ch.newestState = st.Zxid
	m, n := st.Tree.Mirror(), len(ch.inactivePeriods)
	ongoing := n > 0 && ch.inactivePeriods[n-1].ended == 0
	switch {
	case m.InCharge() && ongoing:
		ch.inactivePeriods[n-1].ended = ch.w.sched.now
	case m.InCharge():
	case ongoing:
		ch.inactivePeriods[n-1].to = st.Zxid
	default:
		a := inactivePeriod{from: st.Zxid, to: st.Zxid}
		if from, taken, _ := m.Successor(); taken {
			a.from = from
		} else {
			a.copying = true
		}
		ch.inactivePeriods = append(ch.inactivePeriods, a)
	}
}

// checkWriteWhileActive checks that a client's write was not carried out while another cluster was in charge.
func (ch *checker) checkWriteWhileActive(c *client, z zxid.Zxid) {
	for _, a := range ch.inactivePeriods {
		if a.from <= z && z <= a.to {
			ch.w.fail("client %d wrote %s, while another cluster was in charge from %s to %s (one-cluster-in-charge)", c.n, z,
				a.from, a.to)
		}
	}
}

// checkNoExpiryInMigration checks that clients' sessions do not expire while another cluster is in charge, nor within their timeout
// after that, because the clients could not connect in that time.
func (ch *checker) checkNoExpiryInMigration(s *server, session uint64) {
	n := len(ch.inactivePeriods)
	if n == 0 || ch.inactivePeriods[n-1].copying && session>>56 != originalServer {
		return // while the cluster is a copy, its own sessions are those of operators
	}
	ended := ch.inactivePeriods[n-1].ended
	if ago := ch.w.sched.now - ended; ended == 0 || float64(ago) < 0.94*sessionTimeoutMs*1000 {
		ch.w.fail("leader %d expires session %x, whose client could not connect until a moment ago (full-timeout-after-a-move)",
			s.id, session)
	}
}
