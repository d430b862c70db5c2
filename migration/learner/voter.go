package learner

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/migration/internal/fencing"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// voter is one of the two servers with which a Fence replaces the ensemble's voters.
type voter struct {
	Learner
	Discard // it needs only the transactions
	session int64
	ready   chan *Conversation // receives the link each time a leader reports that the voter is up to date
	done    chan outcome       // receives the outcome of the request
	last    int64              // the zxid of the last transaction that the voter has
	entries []Entry            // the transactions that it has received
	synced  bool               // the current leader has reported that the voter is up to date
	reply   Entry              // the reply to the request, if it arrived before that report
}

// outcome is the transaction that answers a request, and all transactions that the voter has by then.
type outcome struct {
	reply   Entry
	entries []Entry
}

// followLeaders follows the current leader until ctx ends, or the ensemble has lost what it had committed.
func (v *voter) followLeaders(ctx context.Context) error {
	for {
		v.synced = false
		if err := v.Follow(ctx, v.last, v); errors.Is(err, ErrStartAgain) {
			return err
		}
		if !wait.For(electionPause, ctx.Done()) {
			return context.Cause(ctx)
		}
	}
}

// requestChange sends the change to a leader, on behalf of a session and as the super user. Leaders trust the
// identities that their followers send. If the link fails, reconfigure repeats the request with the next leader.
func (v *voter) requestChange(link *Conversation, cxid int32, change []byte) {
	const sessionTimeout = 10 * time.Second
	for _, r := range []struct {
		cxid int32
		op   wire.OpCode
		body []byte
	}{
		{1, wire.OpCreateSession, wire.AppendInt(nil, int32(sessionTimeout/time.Millisecond))},
		{cxid, wire.OpReconfig, change},
	} {
		data := wire.AppendInt(wire.AppendInt(wire.AppendLong(nil, v.session), r.cxid), int32(r.op))
		p := packet{Kind: zookeeper.Request, Zxid: -1, Data: append(data, r.body...)}
		_, _ = timeoutConn{link}.Write(p.Append(nil, wire.ID{Scheme: "super"}))
	}
}

// upToDate is called when the leader on this link reports that the voter is up to date.
func (v *voter) upToDate(link *Conversation) {
	v.synced = true
	if v.reply.Data != nil {
		v.report(v.reply)
	}
	select {
	case <-v.ready: // drop an earlier link
	default:
	}
	v.ready <- link
}

func (v *voter) Transaction(zxid int64, data []byte) error {
	if zxid <= v.last {
		return nil
	}
	e := Entry{zxid, data}
	v.last, v.entries = zxid, append(v.entries, e)
	var txn zookeeper.Transaction
	if txn.Decode(data) && txn.Session == uint64(v.session) && txn.Cxid >= fencing.AnnounceCxid {
		// Until the voter is up to date, more transactions from a new leader's log may follow.
		v.reply = e
		if v.synced {
			v.report(e)
		}
	}
	return nil
}

func (v *voter) report(reply Entry) {
	v.reply = Entry{}
	select {
	case v.done <- outcome{reply, v.entries}:
	default: // the request was sent twice, and the first reply counts
	}
}
