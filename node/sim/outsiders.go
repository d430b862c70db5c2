package sim

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// outsidersMax limits how many outsiders (servers of another cluster) run at the same time.
const outsidersMax = 4

// startServersOfOtherCluster starts empty servers of another cluster. That cluster's node table was copied from this cluster's, and
// some rows still name servers of this cluster. In half of the cases the outsiders' own rows are unchanged too, but
// their host names resolve to the outsiders in that cluster's network.
func (w *World) startServersOfOtherCluster(leftOver *server, r *rand.Rand) {
	sameNames := r.IntN(2) == 0
	copied, started := w.tableOf(w.servers), []*server(nil)
	for i, o := range w.servers {
		if o == leftOver || r.IntN(4) == 0 || len(w.outsiders) == outsidersMax {
			continue
		}
		w.outsidersStarted++
		s := &server{w: w, id: o.id, outsider: w.outsidersStarted, fs: vfs.NewMemory(), secrets: r, clockRate: 1}
		if !sameNames {
			copied[i].Address = s.defaultRow().String()
		}
		w.outsiders, started = append(w.outsiders, s), append(started, s)
	}
	for _, s := range started {
		w.trace("a stranger with the number %d starts", s.id)
		s.table = copied
		s.start()
		s.keepFollowing(leftOver.id)
		w.sched.after(2_000_000+r.Int64N(20_000_000), func() { w.stopServerOfOtherCluster(s) })
	}
}

// keepFollowing makes an outsider try to follow a server every second, even if no member tells it who leads.
func (s *server) keepFollowing(leader zxid.ServerID) {
	s.later(1_000_000, func() {
		s.forceElectionResult(false, leader)
		s.keepFollowing(leader)
	})
}

func (w *World) stopServerOfOtherCluster(s *server) {
	w.outsiders = slices.DeleteFunc(w.outsiders, func(o *server) bool { return o == s })
	s.stop()
	w.network.onCrash(s)
}

// outsiderHost is the prefix of the host names of outsiders.
const outsiderHost = "stranger"

// machineAt returns the machine that s reaches when it dials an address of the server with this number, or nil if there
// is none. Outsiders that share a node table reach each other, whatever the address.
func (s *server) machineAt(id zxid.ServerID, address string) *server {
	if strings.HasPrefix(address, copyHost) {
		return s.w.diskCloneOf(id)
	}
	for _, o := range s.w.outsiders {
		if o.id == id && (address == o.defaultRow().ElectionAddress() || s.outsider != 0 && &s.table[0] == &o.table[0]) {
			return o
		}
	}
	if strings.HasPrefix(address, outsiderHost) {
		return nil
	}
	if t := s.w.network.twins; t.dialReachesOldMachine(s, id, address) {
		return t.former
	}
	if address == s.w.lostAddress {
		return nil
	}
	return s.w.servers[id-1]
}

// checkNoOutsiderFollows checks a new link between a follower and its leader.
func (ch *checker) checkNoOutsiderFollows(follower, leader *server) {
	if follower.outsider != 0 && !follower.isCopy && leader.outsider == 0 {
		ch.w.fail("a stranger with the number %d follows server %d (a-number-is-no-identity)", follower.id, leader.id)
	}
}

// outsiderIncarnation returns the identity of an outsider's data directory. It differs from those of all servers of the
// cluster.
func (s *server) outsiderIncarnation() zab.Incarnation {
	return zab.Incarnation{byte(s.id), 0, byte(s.outsider), byte(s.outsider >> 8)}
}
