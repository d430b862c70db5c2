package replace

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The files in which ZooKeeper stores its epochs.
const (
	acceptedEpochFile = "acceptedEpoch"
	currentEpochFile  = "currentEpoch"
)

// readEpochFile returns the content of one of these files. ZooKeeper before 3.4.7 may lack the file, so for a missing
// file it returns the given default epoch as text.
func (o *Options) readEpochFile(name string, otherwise zxid.Epoch) ([]byte, error) {
	text, err := vfs.ReadFile(o.fs(), filepath.Join(folder(o.Data), name), math.MaxInt32)
	if errors.Is(err, fs.ErrNotExist) {
		return strconv.AppendUint(nil, uint64(otherwise), 10), nil
	}
	return text, err
}

// send sends ZooKeeper's tree to another stand-in, as a snapshot of ZooKeeper. If the receiver already has all
// transactions up to the given zxid, it may get only a log with the later ones.
func (s *server) send(link zab.LinkID, after zxid.Zxid) {
	file, err := s.newDraft()
	if err != nil {
		s.links.fail(err)
		return
	}
	s.historyMu.RLock()
	last := s.last
	if !s.writeTail(file, after) {
		file.size = 0
		err = zkfiles.WriteSnapshot(file, s.contents())
	}
	s.historyMu.RUnlock()
	if err != nil {
		s.links.fail(errors.Join(err, file.discard()))
		return
	}
	s.links.transport.SendSnapshot(link, last, file, file.size, func(error) { _ = file.discard() })
}

// tailBytesMax is the size of the longest log that a server sends instead of the tree. The limit exists because the
// receiver reads the whole log into memory.
const tailBytesMax = 64 << 20

// writeTail writes the transactions that follow the given zxid. It returns false if the receiver needs the whole tree
// instead. The transactions suffice if both logs end in the same epoch: both are then copies of one leader's log, so
// the longer log continues the shorter.
func (s *server) writeTail(f *draft, after zxid.Zxid) bool {
	if after >= s.last || after.Epoch() != s.last.Epoch() {
		return false
	}
	dir, err := s.Find()
	if err == nil {
		err = dir.CopyTail(f, int64(after))
	}
	return err == nil && f.size <= tailBytesMax
}

// incoming is a history that another stand-in sends.
type incoming struct {
	links *links
	want  expected
	*draft
}

var errUnexpected = errors.New("this history was not asked for")

// SnapshotBegin implements peer.Handler.
func (l *links) SnapshotBegin(id zab.LinkID, z zxid.Zxid, _ int64) (peer.SnapshotSink, error) {
	want := l.expected.Load()
	if want == nil || want.link != id || want.disk.Last != z {
		return nil, errUnexpected
	}
	defer l.silences.excuseSender()()
	f, err := l.newDraft()
	if err != nil {
		return nil, err
	}
	return &incoming{links: l, want: *want, draft: f}, nil
}

// Write implements peer.SnapshotSink.
func (in *incoming) Write(p []byte) (int, error) {
	defer in.links.silences.excuseSender()()
	return in.draft.Write(p)
}

// Abort implements peer.SnapshotSink.
func (in *incoming) Abort() { _ = in.discard() }

// Finish implements peer.SnapshotSink. It reads and verifies the received history before that history replaces the
// server's own.
func (in *incoming) Finish() error {
	defer in.links.silences.excuseSender()()
	var begin [4]byte
	if _, err := in.ReadAt(begin[:], 0); err == nil && zkfiles.HasLogMagic(begin[:]) {
		return in.finishTail()
	}
	loader := newReader(zerolog.Nop())
	_, err := zkfiles.ReadSnapshot(in.reader(), loader)
	if err == nil {
		err = in.Sync()
	}
	loaded := loader.Tree()
	if err == nil && loaded.Digest() != in.want.disk.Digest {
		err = fmt.Errorf("the history that arrived has the digest %x, not %x", loaded.Digest(), in.want.disk.Digest)
	}
	if err != nil {
		in.Abort()
		return err
	}
	in.links.post(func(s *server) {
		if s.links.expected.Swap(nil) == nil {
			in.Abort()
		} else if err := s.install(&history{newState(loaded), in.want.disk.Last, in.draft, loader.members, loader.survey}); err != nil {
			s.links.fail(err)
		} else {
			s.onHistoryCopied(s.state)
		}
	})
	return nil
}

// finishTail adds the received transactions that this server lacks. If this server's tree then still differs from the
// sender's, it asks for the whole tree.
func (in *incoming) finishTail() error {
	var all []standin.Transaction
	err := zkfiles.ReadTail(in.reader(), func(z int64, entry []byte) {
		all = append(all, standin.Transaction{Zxid: zxid.Zxid(z), Data: entry})
	})
	in.Abort() // the file is not needed any more
	if err != nil {
		return err
	}
	in.links.post(func(s *server) {
		if s.links.expected.Swap(nil) == nil {
			return
		}
		s.background.Go(func() {
			same, err := s.extend(all, &in.want.disk)
			s.links.post(func(s *server) {
				switch {
				case err != nil:
					s.links.fail(err)
				case same:
					s.onHistoryCopied(s.state)
				case !s.links.requestHistory(s.core.Work(), 0):
					s.onHistoryCopied(nil)
				}
			})
		})
	})
	return nil
}

// extend adds transactions to this server's history, and reports whether the result is the history that was requested.
func (s *server) extend(all []standin.Transaction, want *standin.Disk) (same bool, err error) {
	last := s.last
	for _, t := range all {
		last++
		if t.Zxid != last {
			return false, nil
		}
	}
	if last != want.Last {
		return false, nil
	}
	err = s.append(all, 0)
	return err == nil && s.state.Tree.Digest() == want.Digest, err
}
