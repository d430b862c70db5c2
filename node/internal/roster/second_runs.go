package roster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A copy of a data directory that runs on another machine says the same about itself as a server that has moved there. Two
// things give it away: the original still runs, or its node table has other addresses for all other servers too (rule
// copies-harm-no-original, decision 65).

// secondRun is a run that has called while another run of its data directory was connected.
type secondRun struct {
	number uint64
	beside uint64 // the run that was connected
	// confirmed is set once that run has answered again. Until then, its connection may have outlived it.
	confirmed bool
}

// SecondRunError refuses a run of a data directory from which another run is connected.
type SecondRunError struct {
	Server zxid.ServerID
	// Redial is set if the connected run must introduce itself again, which shows whether it still exists.
	Redial bool
}

func (e *SecondRunError) Error() string {
	return fmt.Sprintf("server %d is already connected, from the same data directory or a copy of it; %s", e.Server, stagingAdvice)
}

const stagingAdvice = "make a staging cluster from empty data directories and 'zabkeeper backup restore', not from copies"

// runningCopy is part of the protocol: the refused server looks for these words.
func runningCopy(id zxid.ServerID) string {
	return fmt.Sprintf("this is a copy of the data directory of server %d, which still runs", id)
}

// checkCopy refuses a server that runs from a copy of a member's data directory.
func (r *Roster) checkCopy(h *Hello, claimed *parsedLine) error {
	s := r.find(h.Server)
	if !s.relation.isMember() {
		return nil
	}
	r.RunAnswered(h)
	if h.InFile != "" && h.InFile == claimed.dialable && s.boundDirectory() == h.Incarnation && !s.belongsAt(h.InFile) {
		s.moved = h.InFile
	}
	if err := r.checkOlderCopy(h, claimed); err != nil {
		return err
	}
	if err := r.checkSecondRun(h, claimed); err != nil {
		return err
	}
	return r.checkOtherTable(h, claimed)
}

// RunAnswered notes a run that has answered where its server belongs. It counts even if that run has refused this server.
func (r *Roster) RunAnswered(h *Hello) {
	s := r.find(h.Server)
	if slices.Contains(s.expected(), h.Address) && !slices.Contains(s.answeredRuns, h.Run) {
		s.answeredRuns = appendLimited(s.answeredRuns, h.Run, runsMax)
	}
}

// belongsAt reports whether a server is expected at an address. One without addresses belongs anywhere.
func (s *server) belongsAt(address string) bool {
	expected := s.expected()
	return len(expected) == 0 || slices.Contains(expected, address)
}

// isAt reports whether a run is where its server belongs, by the address that it gives or by one at which it has answered.
func (s *server) isAt(claimed string, run uint64) bool {
	return s.belongsAt(claimed) || slices.Contains(s.answeredRuns, run)
}

// isAway reports whether the sender of a hello seems not to be where its server belongs.
func (s *server) isAway(h *Hello, claimed *parsedLine) bool {
	return claimed.valid && !s.isAt(claimed.dialable, h.Run)
}

// checkSecondRun keeps a run from taking the place of one that is connected from where the server belongs. It refuses the run for
// good when it is certain that both exist.
func (r *Roster) checkSecondRun(h *Hello, claimed *parsedLine) error {
	s := r.find(h.Server)
	dir := s.directory(h.Incarnation)
	if dir == nil {
		return nil
	}
	i := slices.IndexFunc(dir.secondRuns, func(second secondRun) bool { return second.number == h.Run })
	if s.hasMemberAddress(h.Address) || h.VotesAsOf > r.committedAt { // with newer members, it may have another address
		dir.forgetSecondRun(h.Run)
		return nil
	}
	if i >= 0 && dir.secondRuns[i].confirmed {
		if claimed.dialable != "" && s.isAway(h, claimed) {
			return fmt.Errorf("%s at its own address", runningCopy(h.Server))
		}
		return &SecondRunError{Server: h.Server}
	}
	if h.Present != h.Incarnation || h.Run == dir.current || dir.currentAway {
		return nil
	}
	if dir.current != dir.latestRun && !s.isAway(h, claimed) {
		return nil // both only say that they are at the server's address
	}
	if i < 0 {
		dir.secondRuns = appendLimited(dir.secondRuns, secondRun{number: h.Run, beside: dir.current}, runsMax)
	}
	return &SecondRunError{Server: h.Server, Redial: i < 0}
}

// hasMemberAddress reports whether a configuration in force has this address for the server.
func (s *server) hasMemberAddress(address string) bool {
	return address != "" && slices.ContainsFunc(s.configured, func(m row) bool { return m.dialable == address })
}

// confirmSecondRuns notes that a run has answered, and so has existed at the same time as those that have called meanwhile.
func (d *directory) confirmSecondRuns(answered uint64) {
	for i := range d.secondRuns {
		if d.secondRuns[i].beside == answered {
			d.secondRuns[i].confirmed = true
		}
	}
}

func (d *directory) forgetSecondRun(run uint64) {
	d.secondRuns = slices.DeleteFunc(d.secondRuns, func(second secondRun) bool { return second.number == run })
}

// checkOtherTable refuses a server that this one does not expect where it is, and that expects no other member where that is
// either. A server that has moved still has the addresses of those that stay; a copy in a staging cluster has none.
func (r *Roster) checkOtherTable(h *Hello, claimed *parsedLine) error {
	if h.empty() || h.TableText == "" || r.knowsTable(h.TableHash) {
		return nil
	}
	if r.listsAnotherMember(h) {
		return nil
	}
	s := r.find(h.Server)
	inFile := h.InFile != "" && h.InFile == claimed.dialable
	if inFile && !s.hasMemberAddress(h.InFile) || s.isAt("", h.Run) {
		return nil
	}
	return fmt.Errorf("server %d has not answered at %s, and its node table has no address of another member, so it seems to be "+
		"a copy; %s; if all servers move, edit the node table on the old machines too, or move one server in a later change",
		h.Server, s.expected()[0], stagingAdvice)
}

// listsAnotherMember reports whether the node table of a hello has this server, or another member than its sender, where that is.
func (r *Roster) listsAnotherMember(h *Hello) bool {
	if given, ok := rowIn(h.TableText, r.opt.Self); ok && r.find(r.opt.Self).isNamedBy(&given) {
		return true
	}
	for id, s := range r.servers {
		if given, ok := rowIn(h.TableText, id); ok && id != h.Server && s.hasMemberAddress(given.ElectionAddress()) {
			return true
		}
	}
	return false
}

// knowsTable reports whether a node table is this server's own, or one that the members have followed.
func (r *Roster) knowsTable(hash uint64) bool {
	for _, cfg := range r.inForce {
		if cfg.Table == hash {
			return true
		}
	}
	return hash == r.opt.TableHash
}

// isNamedBy reports whether a row of another server's node table stands for this server. The same host and client port show that
// too, while the ports between the servers change: no server of a staging cluster can listen there.
func (s *server) isNamedBy(given *wire.EnsembleServer) bool {
	address := given.ElectionAddress()
	if slices.Contains(s.expected(), address) || address == s.announced.dialable {
		return true
	}
	return given.ClientPort != 0 && slices.ContainsFunc(s.configured, func(m row) bool {
		return m.server.Host == given.Host && m.server.ClientPort == given.ClientPort
	})
}

// rowIn returns a server's host, server_port and client_port in the text of a node table.
func rowIn(table string, id zxid.ServerID) (at wire.EnsembleServer, ok bool) {
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] != fmt.Sprint(id) {
			continue
		}
		serverPort, err := strconv.ParseUint(words[2], 10, 16)
		var clientPort uint64
		if len(words) > 4 {
			clientPort, _ = strconv.ParseUint(words[4], 10, 16) // "-" for none
		}
		return wire.EnsembleServer{Host: words[1], ElectionPort: uint16(serverPort), ClientPort: uint16(clientPort)}, err == nil
	}
	return at, false
}
