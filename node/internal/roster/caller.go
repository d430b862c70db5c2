package roster

import "slices"

// incomingPeer is a hello, together with what is known about where its sender runs. The checks of CheckHello only read it.
type incomingPeer struct {
	*Hello
	claimed   parsedLine   // the line that it gives for itself
	record    *server      // the record for its number, as it was before this hello
	directory *dataDirInfo // nil if its data directory is unknown

	// addresses holds the addresses from the server's record, plus what this hello adds.
	addresses addresses
	// firstReply is set if its data directory has not answered at the dialled address before.
	firstReply bool
	// moved is Verdict.Moved.
	moved bool

	// holder is the run of its data directory that has last answered at the member's address; 0 for none.
	holder uint64
	// answersAtAddress is set if this hello is the reply to a dial of the member's address. runsAtAddress is set in the
	// same case, and also if the caller's run is the one in the field 'holder'.
	answersAtAddress bool
	runsAtAddress    bool
}

// newIncomingPeer works out where the sender of a hello is. It changes nothing.
func (r *Roster) newIncomingPeer(h *Hello) *incomingPeer {
	s := r.find(h.Server)
	c := &incomingPeer{
		Hello:     h,
		claimed:   parsedLineOf(h.At),
		record:    s,
		directory: s.dataDir(h.Incarnation),
		addresses: s.addresses,
	}
	c.firstReply = c.addresses.noteAnswerAt(h.Address, h.Incarnation)
	c.moved = c.hasNewDataDir() && r.isMoveConfirmedByTable(c)
	if c.moved {
		c.addresses.moved = c.claimed.dialable
	}
	if c.directory != nil && s.isConfiguredAt(c.directory.answeredAt) {
		c.holder = c.directory.answeredRun
	}
	c.answersAtAddress = h.Dialled && s.isConfiguredAt(h.Address)
	c.runsAtAddress = c.answersAtAddress || h.Run == c.holder
	return c
}

// hasNewDataDir reports whether the caller has a member's number, but not the data directory that the configuration
// has for that member.
func (c *incomingPeer) hasNewDataDir() bool {
	return c.record.relation.isMember() && c.record.votingIncarnation() != c.Incarnation
}

// hasWildcardHost reports whether the caller has a host such as 0.0.0.0 in its own line, and so needs to learn its real
// host from the reply.
func (c *incomingPeer) hasWildcardHost() bool { return c.claimed.valid && c.claimed.dialable == "" }

// isConfiguredAt reports whether a configuration or a node table has this address for the server. For a member without any
// addresses, it returns true for every address.
func (s *server) isConfiguredAt(address string) bool {
	expected := s.expectedAddresses()
	if len(expected) == 0 {
		return s.relation.isMember()
	}
	return slices.Contains(expected, address) || address != "" && address == s.edited.dialable
}

// isMoveConfirmedByTable reports whether the caller has a new address, and the same node table as another member. That member's table
// then has the new address too, which vouches for it. So a server that has moved can get data while the others are
// restarted with the new table one by one, whichever of them leads.
func (r *Roster) isMoveConfirmedByTable(c *incomingPeer) bool {
	if c.TableHash == 0 || c.claimed.dialable == "" || slices.Contains(c.record.expectedAddresses(), c.claimed.dialable) {
		return false
	}
	for id, other := range r.servers {
		if id != c.Server && other.relation.isMember() && other.tableHash == c.TableHash {
			return true
		}
	}
	return false
}
