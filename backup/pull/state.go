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

var (
	errNoSnapshot      = fmt.Errorf("%w: none has an intact snapshot", ErrRemoved)
	errDamagedSnapshot = fmt.Errorf("%w", ErrRemoved) // the cause follows
)

// State reads a snapshot into memory. After ErrRemoved, ask for the Holdings again: they omit a snapshot that was damaged.
func (r *Reader) State(ctx context.Context, s Snapshot) (state *replica.State, err error) {
	if s.Zxid == 0 {
		return replica.NewState(), nil
	}
	f := &remoteFile{r: r, ctx: ctx, entry: wire.SnapshotEntry{Zxid: int64(s.Zxid), Bytes: s.Bytes}}
	defer func() { f.coming.abandon() }()
	reader, err := snapshot.OpenFile(f, s.Zxid)
	if err == nil {
		state, err = disk.ReadSnapshotStateFrom(reader, tree.OneByOne)
	}
	switch {
	case f.failure != nil:
		return nil, f.failure
	case errors.Is(err, snapshot.ErrCorrupt), errors.Is(err, snapshot.ErrForeign):
		// If the pieces came from several servers, the files may only have differed.
		if f.from != nil && !f.isMixed {
			r.damaged.Store(snapshotOn(f.from, f.entry), true)
		}
		return nil, fmt.Errorf("%w: %w", errDamagedSnapshot, err)
	}
	return state, err
}

// serversSnapshot names one server's copy of a snapshot. Another server may have an intact one of the same zxid and size.
type serversSnapshot struct {
	server      uint32
	zxid, bytes int64
}

func snapshotOn(c *connection, s wire.SnapshotEntry) serversSnapshot {
	return serversSnapshot{c.server.Load(), s.Zxid, s.Bytes}
}

func (r *Reader) isDamaged(c *connection, s wire.SnapshotEntry) bool {
	_, found := r.damaged.Load(snapshotOn(c, s))
	return found
}

// remoteFile is a snapshot's file on a server. It keeps one piece, and so suits a reader that goes from the beginning to the end.
type remoteFile struct {
	r     *Reader
	ctx   context.Context
	entry wire.SnapshotEntry

	piece
	coming  *prefetch[piece] // the one after it; nil at the beginning and the end
	isMixed bool             // an earlier piece came from another connection
	failure error
}

// piece is a part of a file.
type piece struct {
	data   []byte
	offset int64
	from   *connection
}

func (p piece) end() int64 { return p.offset + int64(len(p.data)) }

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
		if at < f.offset || at >= f.end() {
			if f.failure = f.moveTo(at); f.failure != nil {
				return n, f.failure
			}
		}
		n += copy(p[n:], f.data[at-f.offset:])
	}
	return n, nil
}

// moveTo replaces the piece by one that begins at an offset.
func (f *remoteFile) moveTo(offset int64) error {
	if f.coming == nil || offset != f.end() {
		f.coming.abandon()
		f.coming = f.fetch(offset)
	}
	next, err := f.coming.await()
	if f.coming = nil; err != nil {
		return err
	}
	f.isMixed = f.isMixed || f.from != nil && f.from != next.from
	if f.piece = next; f.end() < f.entry.Bytes {
		f.coming = f.fetch(f.end())
	}
	return nil
}

func (f *remoteFile) fetch(offset int64) *prefetch[piece] {
	return startPrefetch(f.ctx, func(ctx context.Context) (p piece, err error) {
		err = f.r.do(ctx, patience, func(c *connection) error {
			res, err := f.r.ask(ctx, c, wire.CopyRequest{Part: wire.CopySnapshot, Zxid: f.entry.Zxid, Offset: offset}, nil)
			if err == nil && (len(res.Snapshots) != 1 || res.Snapshots[0] != f.entry || len(res.Data) == 0) {
				return ErrRemoved // this server has another file for that zxid
			}
			p = piece{res.Data, offset, c}
			return err
		})
		return p, err
	})
}
