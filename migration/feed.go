package migration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Change is a change to one znode, in the JSON format of a Feed.
type Change struct {
	Zxid    string    `json:"zxid"`
	Time    time.Time `json:"time"`
	Session string    `json:"session"`
	Op      string    `json:"op"` // create, set, delete, setACL
	Path    string    `json:"path"`
	Data    []byte    `json:"data,omitempty"` // in base64
	Version *int32    `json:"version,omitempty"`
}

// Feed writes every new change of an ensemble as a line of JSON.
type Feed struct {
	learner.Discard
	enc   *json.Encoder
	last  int64 // the last transaction written; 0 before the ensemble's snapshot has arrived
	ended error // why the feed cannot continue
}

// NewFeed returns a Feed that writes to w.
func NewFeed(w io.Writer) *Feed { return &Feed{enc: json.NewEncoder(w)} }

// Follow writes every change exactly once until ctx ends, even if the ensemble's leader changes. It calls onDisconnect when it
// loses the leader.
func (f *Feed) Follow(ctx context.Context, l *learner.Learner, onDisconnect func(error)) error {
	onDisconnect = withoutRepeats(onDisconnect)
	for {
		err := l.Follow(ctx, f.last, f)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f.ended != nil || errors.Is(err, learner.ErrStartAgain) {
			return err
		}
		onDisconnect(err)
		wait.For(rejoinPause, ctx.Done())
	}
}

// errGap ends a feed if the leader sends a snapshot because it no longer has the missing transactions.
var errGap = errors.New("the feed was disconnected for too long: the ensemble no longer has the changes since then")

// Begin implements learner.Receiver. The feed begins after the first snapshot.
func (f *Feed) Begin() error {
	if f.last != 0 {
		f.ended = errGap
	}
	return f.ended
}

// Copied implements learner.Receiver.
func (f *Feed) Copied(zxid int64) error {
	f.last = zxid
	return nil
}

var opNames = map[wire.OpCode]string{
	wire.OpCreate: "create", wire.OpCreate2: "create", wire.OpCreateContainer: "create", wire.OpCreateTTL: "create",
	wire.OpSetData: "set", wire.OpDelete: "delete", wire.OpDeleteContainer: "delete", wire.OpSetACL: "setACL",
}

// Transaction implements learner.Receiver.
func (f *Feed) Transaction(zxid int64, entry []byte) error {
	if zxid <= f.last {
		return nil
	}
	f.ended = f.write(zxid, entry)
	return f.ended
}

func (f *Feed) write(zxid int64, entry []byte) error {
	var txn zookeeper.Transaction
	if !txn.Decode(entry) {
		return fmt.Errorf("transaction 0x%x has a format that this version of zabkeeper does not know, "+
			"so the feed would be incomplete", zxid)
	}
	for step := range txn.Changes {
		name := opNames[step.Op]
		if name == "" {
			continue
		}
		c := Change{
			Zxid:    fmt.Sprintf("0x%x", zxid),
			Time:    time.UnixMilli(txn.TimeMs).UTC(),
			Session: fmt.Sprintf("0x%x", txn.Session),
			Op:      name,
			Path:    string(step.Path),
			Data:    step.Data,
		}
		if name == "set" || name == "setACL" {
			c.Version = &step.Version
		}
		if err := f.enc.Encode(&c); err != nil {
			return fmt.Errorf("writing transaction 0x%x: %w", zxid, err)
		}
	}
	f.last = zxid
	return nil
}
