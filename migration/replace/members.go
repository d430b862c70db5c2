package replace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// membersPath is the znode in which an ensemble keeps its members if it can change them (reconfigEnabled).
const membersPath = "/zookeeper/config"

var errMembers = errors.New("the ensemble has changed its members, so zabkeeper cannot continue without ZooKeeper. Undo that change, put " +
	"ZooKeeper back, or replace the server lines in this server's zoo.cfg, or in its dynamicConfigFile, and start it again. The members are")

// wasReconfigured reports whether the ensemble has changed its members while it ran. The argument is the content of
// membersPath. Until such a change, that content may be older than zoo.cfg.
func wasReconfigured(text string) bool {
	_, version, has := strings.Cut(text, "version=")
	return has && strings.TrimSpace(version) != "0"
}

// checkMembers returns an error if the ensemble has been reconfigured, and its members now differ from the given ones.
// A majority of the outdated members could otherwise bootstrap a second cluster while the ensemble still runs. The
// first argument is the content of membersPath.
func checkMembers(text string, members []zab.Member, numbering standin.Numbering) error {
	if !wasReconfigured(text) {
		return nil
	}
	lines, _, _ := strings.Cut(text, "version=")
	changed := fmt.Errorf("%w %s", errMembers, strings.Join(strings.Fields(lines), ", "))
	stored, err := wire.ParseEnsemble(text)
	if err != nil {
		return fmt.Errorf("%s: %w", membersPath, err)
	}
	voters := make(map[zxid.ServerID]bool)
	for _, m := range members {
		voters[m.ID] = m.Voter
	}
	for _, s := range stored {
		if voter, ok := voters[numbering.Ours(int64(s.Number))]; !ok || voter == s.Observer {
			return changed
		}
	}
	if len(stored) != len(members) {
		return changed
	}
	return nil
}

// compareMembers takes note of the ensemble's members after each change of ZooKeeper's files.
func (s *server) compareMembers(text string) {
	if text != s.storedMembers && wasReconfigured(text) {
		s.leaderMembers = "" // the stored members are newer than the leader's
	}
	s.storedMembers = text
	s.core.Outdated(s.checkMembersAreCurrent() != nil)
}

// checkMembersAreCurrent returns an error if the members in zoo.cfg are outdated. It skips the check if Ensemble.Leader
// is nil, because such a server takes no part in the running ensemble.
func (s *server) checkMembersAreCurrent() error {
	if s.ensemble.Leader == nil {
		return nil
	}
	if err := checkMembers(s.storedMembers, s.ensemble.Members, s.ensemble.Numbering); err != nil {
		return err
	}
	return checkVoters(s.leaderMembers, s.ensemble.Members, s.ensemble.Numbering)
}

// checkVoters returns an error if a leader's voters differ from the voters among the given members. The first argument
// has the leader's server lines. The check is needed because a leader accepts any server as a follower, so being
// accepted does not prove that the lists agree.
func checkVoters(text string, members []zab.Member, numbering standin.Numbering) error {
	lines, err := wire.ParseEnsemble(text)
	if err != nil || len(lines) == 0 {
		return nil //nolint:nilerr // the leader has not sent its members
	}
	var theirs, ours []int64
	for _, s := range lines {
		if !s.Observer {
			theirs = append(theirs, int64(s.Number))
		}
	}
	for _, m := range members {
		if m.Voter {
			ours = append(ours, numbering.Theirs(m.ID))
		}
	}
	slices.Sort(theirs)
	slices.Sort(ours)
	if slices.Equal(theirs, ours) {
		return nil
	}
	return fmt.Errorf("stop no ZooKeeper: the leader counts the votes of servers %v, but this server's zoo.cfg has the voters %v. "+
		"Give all servers the same server lines, and start this one again", theirs, ours)
}

// membersIn returns the members that a transaction sets, or "".
func membersIn(entry []byte) string {
	const typeOffset = 8 + 4 + 8 + 8 // the type follows the session, cxid, zxid and time
	var txn zookeeper.Transaction
	if len(entry) < typeOffset+4 || wire.OpCode(binary.BigEndian.Uint32(entry[typeOffset:])) != wire.OpReconfig || !txn.Decode(entry) {
		return ""
	}
	for change := range txn.Changes {
		return string(change.Data)
	}
	return ""
}
