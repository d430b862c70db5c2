package pull

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// pieceBytes is how much a Reader asks for at a time. Even a slow link carries that within a session's timeout.
const pieceBytes = 512 << 10

var errNoSnapshot = fmt.Errorf("%w: none has an intact snapshot", ErrRemoved)

// State reads a snapshot into memory. After ErrRemoved, ask for the Holdings again: they omit a snapshot that was damaged.
func (r *Reader) State(ctx context.Context, s Snapshot) (state *replica.State, err error) {
	if s.Zxid == 0 {
		return replica.NewState(), nil
	}
	f := &remoteFile{r: r, ctx: ctx, entry: wire.SnapshotEntry{Zxid: int64(s.Zxid), Bytes: s.Bytes}}
	reader, err := snapshot.OpenFile(f, s.Zxid)
	if err == nil {
		state, err = disk.ReadSnapshotStateFrom(reader, tree.OneByOne)
	}
	switch {
	case f.failure != nil:
		return nil, f.failure
	case errors.Is(err, snapshot.ErrCorrupt), errors.Is(err, snapshot.ErrForeign):
		// If the pieces came from several servers, the files may only have differed.
		if !f.isMixed {
			r.damaged.Store(f.entry, true)
		}
		return nil, fmt.Errorf("%w: %w", ErrRemoved, err)
	}
	return state, err
}

func (r *Reader) isDamaged(s wire.SnapshotEntry) bool {
	s.TimeMs = 0
	_, found := r.damaged.Load(s)
	return found
}

// remoteFile is a snapshot's file on a server. It keeps one piece, and so suits a reader that goes from the beginning to the end.
type remoteFile struct {
	r     *Reader
	ctx   context.Context
	entry wire.SnapshotEntry

	piece   []byte
	offset  int64       // of the piece
	from    *connection // where the piece came from
	isMixed bool        // an earlier piece came from another connection
	failure error
}

// Size implements snapshot.File.
func (f *remoteFile) Size() (int64, error) { return f.entry.Bytes, nil }

// Close implements snapshot.File.
func (f *remoteFile) Close() error { return nil }

// ReadAt implements snapshot.File.
func (f *remoteFile) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at >= f.entry.Bytes {
			return n, io.EOF
		}
		if at < f.offset || at >= f.offset+int64(len(f.piece)) {
			if f.failure = f.r.do(f.ctx, patience, func(c *connection) error { return f.fetch(c, at) }); f.failure != nil {
				return n, f.failure
			}
		}
		n += copy(p[n:], f.piece[at-f.offset:])
	}
	return n, nil
}

func (f *remoteFile) fetch(c *connection, offset int64) error {
	res, err := f.r.ask(f.ctx, c, wire.CopyRequest{Part: wire.CopySnapshot, Zxid: f.entry.Zxid, Offset: offset, Bytes: pieceBytes}, nil)
	if err != nil {
		return err
	}
	if len(res.Snapshots) != 1 || res.Snapshots[0] != f.entry || len(res.Data) == 0 {
		return ErrRemoved // this server has another file for that zxid
	}
	f.isMixed = f.isMixed || f.from != nil && f.from != c
	f.piece, f.offset, f.from = res.Data, offset, c
	return nil
}
