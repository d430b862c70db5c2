package pull

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Snapshot describes a state that a server can send. The zxid 0 stands for the empty state before the first record.
type Snapshot struct {
	Zxid  zxid.Zxid
	Bytes int64
	At    time.Time // none of its transactions is later; zero if that is unknown
}

// Holdings is what one server has.
type Holdings struct {
	// Head includes every write that was acknowledged before Asked. A quorum has confirmed that.
	Head  wal.Position
	Asked time.Time
	// Snapshots lists those that the log continues, the newest first. It is never empty.
	Snapshots []Snapshot
	// Unasked counts the members that HoldingsSince could not reach, if they may have had more.
	Unasked int
}

// Before returns the newest snapshot that has no transaction of t or later. If there is none, it returns the oldest, and false.
func (h Holdings) Before(t time.Time) (s Snapshot, found bool) {
	for _, s = range h.Snapshots {
		if s.Zxid == 0 || !s.At.IsZero() && s.At.Before(t) {
			return s, true
		}
	}
	return s, false
}

func (h Holdings) oldest() zxid.Zxid { return h.Snapshots[len(h.Snapshots)-1].Zxid }

// Holdings returns what a server has.
func (r *Reader) Holdings(ctx context.Context) (h Holdings, err error) {
	err = r.do(ctx, patience, func(c *connection) (err error) {
		h, err = r.holdings(ctx, c)
		return err
	})
	return h, err
}

// HoldingsSince returns what a server has that reaches back to t, or else what the one has that reaches back farthest. The Reader
// goes on with the connection that has told it, because the same address may lead to another server next time.
func (r *Reader) HoldingsSince(ctx context.Context, t time.Time) (best Holdings, err error) {
	visits := newRound(r)
	defer visits.end()
	var from *connection
	err = visits.do(ctx, patience, func(c *connection) error {
		h, err := r.holdings(ctx, c)
		if err != nil {
			return err
		}
		_, reaches := h.Before(t)
		if reaches || from == nil || h.oldest() < best.oldest() {
			best, from = h, c
		}
		if !reaches {
			return ErrRemoved
		}
		return nil
	})
	if errors.Is(err, ErrRemoved) && from != nil {
		visits.returnTo(from)
		if err = nil; !visits.met[0] { // otherwise a server has not told its number
			best.Unasked = visits.unvisited()
		}
	}
	return best, err
}

func (r *Reader) holdings(ctx context.Context, c *connection) (Holdings, error) {
	h := Holdings{Asked: time.Now()}
	if err := c.sync(ctx); err != nil {
		return h, err
	}
	res, err := r.ask(ctx, c, wire.CopyRequest{Part: wire.CopyList}, nil)
	if err != nil {
		return h, err
	}
	h.Head = headOf(&res)
	for _, entry := range res.Snapshots {
		if r.isDamaged(c, entry) {
			continue
		}
		s := Snapshot{Zxid: zxid.Zxid(entry.Zxid), Bytes: entry.Bytes}
		if entry.TimeMs != 0 {
			s.At = time.UnixMilli(entry.TimeMs)
		}
		h.Snapshots = append(h.Snapshots, s)
	}
	if h.Snapshots == nil {
		return h, errNoSnapshot
	}
	return h, nil
}

func headOf(res *wire.CopyResponse) wal.Position {
	return wal.Position{Zxid: zxid.Zxid(res.Zxid), Chain: uint64(res.Chain)}
}
