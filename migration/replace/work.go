package replace

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// carryOut does a piece of disk work, in the order that standin.Work demands. It runs in a background goroutine.
func (s *server) carryOut(w *standin.Work) error {
	var err error
	switch {
	case w.Snapshot:
		err = s.install(s.received)
	case w.Truncate:
		err = s.truncate(w.Disk.Last)
	}
	if err == nil {
		err = s.append(w.Append, w.Committed)
	}
	if err == nil {
		err = s.writeEpochs(w)
	}
	if err != nil {
		return fmt.Errorf("could not write ZooKeeper's files: %w", err)
	}
	return nil
}

// completeHeaders keeps the way back open. It precedes the first new log, because ZooKeeper does not start if a log
// follows one without a header. A failure does not stop the server, because it may concern an old log that nobody reads.
func (s *server) completeHeaders() {
	dir, err := s.Find()
	if err == nil {
		err = dir.WriteMissingHeaders()
	}
	if err != nil {
		s.Log.Warn().Err(err).Msg("could not check or complete the header of a log; if that log is empty, remove it before you start " +
			"ZooKeeper here again")
	}
}

// append adds what the leader has proposed to the tree and to ZooKeeper's log. If this fails, the server ends.
func (s *server) append(all []standin.Transaction, committed zxid.Zxid) error {
	if len(all) == 0 {
		return nil
	}
	s.historyMu.Lock()
	defer s.historyMu.Unlock()
	loader := tree.Resume(s.state.Tree, s.last)
	for _, t := range all {
		if err := loader.Transaction(int64(t.Zxid), zookeeper.Outcome(t.Data)); err != nil {
			return err
		}
		if err := s.log.Append(int64(t.Zxid), t.Data); err != nil {
			return err
		}
		s.last = t.Zxid
		s.members = cmp.Or(membersIn(t.Data), s.members)
		s.logged.add(t.Data)
		if s.survey != nil && (len(t.Data) > dataBytesMax || len(s.survey.large) > 0) {
			s.survey.note(t.Data)
		}
	}
	loader.Tree()
	s.announce(slices.ContainsFunc(all, func(t standin.Transaction) bool { return bytes.Contains(t.Data, schemeIP) }))
	if err := s.log.Sync(); err != nil {
		return err
	}
	return s.considerSnapshot(committed)
}

// truncate removes what an earlier leader has proposed, but never committed. If the given zxid is not in the log, it
// changes nothing and returns files.ErrMissing.
func (s *server) truncate(last zxid.Zxid) error {
	s.abortSnapshot()
	if err := s.log.Close(); err != nil {
		return err
	}
	dir, err := s.Find()
	if err == nil {
		err = dir.Truncate(int64(last))
	}
	if err != nil {
		return err
	}
	state, _, err := s.load()
	if err == nil {
		s.replaceState(state, last)
	}
	return err
}

// writeEpochs writes the files acceptedEpoch and currentEpoch, in this order.
func (s *server) writeEpochs(w *standin.Work) error {
	accepted, current := strconv.AppendUint(nil, uint64(w.Disk.Accepted), 10), w.Disk.CurrentEpochFile()
	if w.Joined {
		current = w.Disk.JoinedFile()
		if err := s.markReplaced(); err != nil {
			return err
		}
	}
	for i, text := range [][]byte{accepted, current} {
		if string(text) == s.epochFiles[i] {
			continue
		}
		name := filepath.Join(folder(s.Data), []string{acceptedEpochFile, currentEpochFile}[i])
		if err := vfs.WriteFile(s.fileSystemFor(folder(s.Data)), name, text); err != nil {
			return err
		}
		s.epochFiles[i] = string(text)
	}
	return nil
}

// history is ZooKeeper's tree, from this server's files, a leader or another stand-in.
type history struct {
	state *replica.State
	last  zxid.Zxid

	// These are only set in a history that was received:
	file    *draft
	members string // the content of membersPath
	survey  *compatibilityScanner
}

// receiveTree stores a leader's tree in a draft, until the core asks to install it.
func (s *server) receiveTree(c *learner.Conversation, last int64) error {
	draft, err := s.newDraft()
	if err != nil {
		return err
	}
	loader := newReader(s.Log)
	err = zkfiles.WriteLegacySnapshot(draft, func(w io.Writer) error { return c.ReceiveTree(loader, w) })
	if err == nil {
		err = errors.Join(loader.Copied(last), draft.Sync())
	}
	if err != nil {
		return errors.Join(err, draft.discard())
	}
	received := &history{newState(loader.Tree()), zxid.Zxid(last), draft, loader.members, loader.survey}
	s.links.post(func(s *server) {
		if s.received != nil { // a tree is left over from a connection that has ended
			_ = s.received.file.discard()
		}
		s.received = received
	})
	return nil
}

// install replaces this server's history, in its files and in memory, by a tree that it has received.
func (s *server) install(received *history) error {
	s.abortSnapshot()
	s.logged = logged{}
	if err := errors.Join(s.log.Close(), received.file.keep(received.last)); err != nil {
		return err
	}
	own, err := s.Find()
	if err == nil && s.last > received.last {
		err = own.HideFilesAfter(int64(received.last))
	}
	if err != nil {
		return err
	}
	s.survey = received.survey
	s.replaceState(received.state, received.last)
	s.members = received.members
	return nil
}

func (s *server) replaceState(state *replica.State, last zxid.Zxid) {
	s.historyMu.Lock()
	defer s.historyMu.Unlock()
	s.state, s.last = state, last
	s.announce(true)
}

// Summary is what a server's clients and probes need of ZooKeeper's tree.
type Summary struct {
	Last   zxid.Zxid
	Znodes int
	// Networks has at least all addresses and networks that occur in ACLs. The slice is never modified.
	Networks []netip.Prefix
}

// schemeIP is the encoding of the ACL scheme "ip" in a transaction.
var schemeIP = wire.AppendString(nil, "ip")

// announce publishes the tree's new state to the dry runs and to Ensemble.Changed. A tree can have many ACLs, so
// announce scans them only if networksMayDiffer is set. The caller holds historyMu.
func (s *server) announce(networksMayDiffer bool) {
	n := &requirements{bytes: s.state.Tree.DataBytes() + nodeBytes*int64(s.state.Tree.NodeCount())}
	if s.survey != nil {
		n.unusable = s.survey.verdict()
	}
	s.requirements.Store(n)
	if s.ensemble.Changed == nil {
		return
	}
	if networksMayDiffer {
		s.networks = slices.Compact(slices.SortedFunc(s.state.Tree.Networks, netip.Prefix.Compare))
	}
	s.ensemble.Changed(Summary{s.last, s.state.Tree.NodeCount(), s.networks})
}
