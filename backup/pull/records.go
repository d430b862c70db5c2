package pull

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Records passes the committed records after a position to fn, in batches, up to and including the given zxid. That must not be
// later than a Head.
func (r *Reader) Records(ctx context.Context, after wal.Position, through zxid.Zxid, fn func([]record.Record) error) error {
	if after.Zxid >= through {
		return nil
	}
	fetch := func(after wal.Position) *prefetch[[]record.Record] {
		return startPrefetch(ctx, func(ctx context.Context) ([]record.Record, error) {
			_, records, err := r.next(ctx, patience, after)
			return records, err
		})
	}
	coming := fetch(after)
	defer func() { coming.abandon() }()
	for after.Zxid < through {
		records, err := coming.await()
		if err != nil {
			return err
		}
		if after = endOf(records[len(records)-1]); after.Zxid < through {
			coming = fetch(after)
		}
		for len(records) > 0 && records[len(records)-1].Zxid > through {
			records = records[:len(records)-1]
		}
		if len(records) == 0 {
			break
		}
		if err := fn(records); err != nil {
			return err
		}
	}
	return nil
}

// ReadLog returns the encoded records that follow a position, which must be before a Head. It does not wait for a server, and
// returns nothing if none answers.
func (r *Reader) ReadLog(ctx context.Context, after wal.Position) ([]byte, error) {
	raw, _, err := r.next(ctx, 0, after)
	if errors.Is(err, ErrNoServer) {
		err = nil
	}
	return raw, err
}

// next returns at least one record.
func (r *Reader) next(ctx context.Context, patience time.Duration, after wal.Position) (raw []byte, records []record.Record, err error) {
	err = r.do(ctx, patience, func(c *connection) error {
		res, err := r.ask(ctx, c, logAfter(wire.CopyLog, after), func(res *wire.CopyResponse) bool { return len(res.Data) > 0 })
		if err == nil {
			raw, records, err = decode(res.Data, after)
		}
		return err
	})
	return raw, records, err
}

func endOf(r record.Record) wal.Position { return wal.Position{Zxid: r.Zxid, Chain: r.Chain} }

func logAfter(part wire.CopyPart, p wal.Position) wire.CopyRequest {
	return wire.CopyRequest{Part: part, Zxid: int64(p.Zxid), Chain: int64(p.Chain)}
}

// decode decompresses the records after a position, and checks them.
func decode(data []byte, after wal.Position) (raw []byte, records []record.Record, err error) {
	if size, _ := s2.DecodedLen(data); size <= record.HeaderSize+record.BodyMax { // Decode reports an error
		raw, err = s2.Decode(nil, data)
	}
	if err == nil {
		records, err = record.DecodeAll(raw, nil)
	}
	if err != nil || len(records) == 0 {
		return nil, nil, fmt.Errorf("%w: its records are unreadable", client.ErrProtocol)
	}
	for _, next := range records {
		if !next.Zxid.Follows(after.Zxid) || next.Chain != record.NextChain(after.Chain, next.Zxid, next.Kind, next.Body()) {
			return nil, nil, ErrOtherHistory
		}
		after = endOf(next)
	}
	return raw, records, nil
}

// Confirm returns a position that includes every write that was acknowledged before the call. A quorum has confirmed that. It
// fails with ErrOtherHistory unless that position continues the given one, which an earlier call has returned.
func (r *Reader) Confirm(ctx context.Context, known wal.Position) (head wal.Position, err error) {
	err = r.do(ctx, patience, func(c *connection) error {
		if err := c.sync(ctx); err != nil {
			return err
		}
		isChecked := func(res *wire.CopyResponse) bool { return len(res.Data) > 0 || zxid.Zxid(res.Zxid) <= known.Zxid }
		q := logAfter(wire.CopyLog, known)
		q.Bytes = 1 // the first record shows whether the log continues the position
		res, err := r.ask(ctx, c, q, isChecked)
		if head = headOf(&res); err == nil && head.Zxid < known.Zxid {
			err = ErrOtherHistory
		}
		return err
	})
	if err == nil {
		r.members.refresh(ctx)
	}
	return head, err
}
