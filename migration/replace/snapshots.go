package replace

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// saving is a snapshot for ZooKeeper that is being written while this server follows one.
//
// It gets its name only when all its transactions are committed: if a new leader lacks the last ones, ZooKeeper removes them from
// its log, but not from its snapshots (rule snapshots-are-committed).
type saving struct {
	file  *draft
	last  zxid.Zxid
	stop  context.CancelFunc
	ended chan struct{}
	err   error // when it has ended
}

const (
	pieceNodes = 200     // that a snapshot copies while no transaction can be applied
	syncEvery  = 1 << 20 // bytes of a snapshot, because a sync of the log waits for them
)

// considerSnapshot begins a snapshot if the log has grown enough since the last one, or completes that one. The caller has locked
// reading.
func (s *server) considerSnapshot(committed zxid.Zxid) error {
	if p := s.saving; p != nil {
		select {
		case <-p.ended:
			if p.err != nil || committed >= p.last {
				s.saving = nil
				s.endSnapshot(p)
			}
		default:
		}
		return nil
	}
	if s.saveAfter == 0 { // servers should not write them at the same time
		s.saveAfter = s.SnapshotRecords/2 + rand.IntN(s.SnapshotRecords/2+1)
	}
	if s.saveAfter == 0 || s.logged.records < s.saveAfter && s.logged.bytes < max(s.SnapshotBytes, s.state.Tree.DataBytes()) {
		return nil
	}
	if err := s.log.Close(); err != nil { // the next transaction begins another file, so that this one can be removed some day
		return err
	}
	s.logged, s.saveAfter = logged{}, 0
	f, err := s.newDraft()
	if err != nil {
		s.noSnapshot(err)
		return nil
	}
	p := &saving{file: f, last: s.last, ended: make(chan struct{})}
	var ctx context.Context
	ctx, p.stop = context.WithCancel(s.ctx)
	image := s.state.Tree.BeginZooKeeperImage([]byte(s.members))
	s.saving = p
	s.background.Go(func() {
		defer close(p.ended)
		p.err = s.writeSnapshot(ctx, p, image)
	})
	return nil
}

func (s *server) writeSnapshot(ctx context.Context, p *saving, image *tree.Image) error {
	defer func() {
		s.reading.Lock()
		image.Close()
		s.reading.Unlock()
	}()
	unsynced := 0
	err := files.WriteSnapshotOf(p.file, int64(p.last), func(to io.Writer) (uint64, error) {
		var piece []byte
		for done := false; !done; {
			s.reading.RLock()
			piece, done = image.Next(piece[:0], pieceNodes)
			s.reading.RUnlock()
			if _, err := to.Write(piece); err != nil {
				return 0, err
			}
			if unsynced += len(piece); unsynced >= syncEvery {
				unsynced = 0
				if err := p.file.Sync(); err != nil {
					return 0, err
				}
			}
			if ctx.Err() != nil {
				return 0, ctx.Err()
			}
		}
		return image.ZooKeeperDigest(), nil
	})
	if err != nil {
		return err
	}
	return p.file.Sync()
}

// endSnapshot keeps a complete snapshot, and removes old files if that is due.
func (s *server) endSnapshot(p *saving) {
	if err := p.err; err != nil {
		s.noSnapshot(errors.Join(err, p.file.discard()))
		return
	}
	if err := p.file.keep(p.last); err != nil {
		s.noSnapshot(err)
		return
	}
	s.Log.Info().Stringer("up_to", p.last).Msg("wrote a snapshot for ZooKeeper")
	if s.PurgeInterval <= 0 || !s.purged.IsZero() && time.Since(s.purged) < s.PurgeInterval {
		return
	}
	s.purged = time.Now()
	dir, err := s.Find()
	removed := 0
	if err == nil {
		removed, err = dir.Purge(s.Disk.SnapshotsKept)
	}
	if err != nil {
		s.Log.Warn().Err(err).Msg("could not remove old files of ZooKeeper")
	} else if removed > 0 {
		s.Log.Info().Int("files", removed).Msg("removed old files of ZooKeeper, as autopurge in zoo.cfg says")
	}
}

func (s *server) noSnapshot(err error) {
	s.Log.Warn().Err(err).Msg("could not write a snapshot for ZooKeeper; its log keeps growing until the next one")
}

// abortSnapshot ends a snapshot that is being written, because the history or the stand-in ends.
func (s *server) abortSnapshot() {
	if p := s.saving; p != nil {
		p.stop()
		<-p.ended
		_ = p.file.discard() // at the latest when this server starts again
		s.saving = nil
	}
}
