package roster

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
)

// A server must have the data before a quorum can depend on it, and it gets none until someone asks for it. So a request to
// add a server, from a reconfig or a StatefulSet, is its permission to follow (rule a-request-names-a-server).

// SetAddressesToVerify lets guests follow once they have answered at the addresses that they have in this list of future members. That lasts
// until they become members or leave. It reports whether it has named a guest for the first time, which changes Contacts.
func (r *Roster) SetAddressesToVerify(future []zab.Member) (isNew bool) {
	for _, m := range future {
		s, line := r.find(m.ID), storedLine(&m)
		lacksPermission := s.relation == Guest && s.pass.Incarnation == zab.Incarnation{}
		if !lacksPermission || line.dialable == "" || s.named.dialable == line.dialable {
			continue
		}
		s.named = line
		isNew = true
	}
	return isNew
}

// hasAnsweredAtFutureAddress reports whether a data directory has answered at the address that SetAddressesToVerify has given to its server.
func (a *addresses) hasAnsweredAtFutureAddress(inc zab.Incarnation) bool {
	return a.named.valid && slices.Contains(a.replies, reply{a.named.dialable, inc})
}
