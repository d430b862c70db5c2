package learner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/internal/fencing"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// A Fence fences off an old ensemble: it makes sure that the ensemble can never commit a transaction again. It replaces the
// ensemble's voters with two of its own, which only exist while the Fence runs. This is what happens, in order:
//
//  1. Prepare: both voters follow the leader, without a vote. They also join elections.
//  2. The ensemble's configuration gets the new cluster's client addresses, and clients have some seconds to read it.
//  3. Raise: the first voter asks the leader for a configuration that has only the two voters.
//  4. The leader commits it with the votes of the old voters and of the new ones. It is the ensemble's last transaction.
//     If the leader fails before that, the voters help to elect the next one, and the first voter asks again.
//  5. The old servers stop serving clients at once. The caller lets the new cluster take over.
//  6. Release: the voters end. From now on there can be no majority, and old servers that are restarted exit, because they
//     are no longer members.
type Fence struct {
	// Ensemble has the addresses of the servers. The new voters use its server number and the next one.
	Ensemble *Learner
	// Last is the last transaction that the caller has. Raise sets Entries to the transactions after it, and Zxid to
	// the last transaction that the ensemble will ever commit.
	Last    int64
	Entries []Entry
	Zxid    int64
	// Clients are the client addresses, HOST:PORT, of the new cluster. The Fence adds them to the ensemble's
	// configuration, because clients that use Curator take their list of servers from there.
	Clients []string

	ctx          context.Context //nolint:containedctx // for the voters, which Prepare starts and Release stops
	stop         context.CancelCauseFunc
	voters       [2]*voter
	all          sync.WaitGroup
	leader       *Conversation // the first voter's connection to the leader
	secondJoined bool          // the second voter has a leader too
}

// Entry is a transaction in the format of ZooKeeper's log.
type Entry struct {
	Zxid int64
	Data []byte
}

// ErrReconfigDisabled is returned if reconfigEnabled is not set in the ensemble's zoo.cfg.
var ErrReconfigDisabled = errors.New("the ensemble does not allow changes of its members; " +
	"set reconfigEnabled=true in the zoo.cfg of each server, and restart them one by one")

// Prepare lets the voters join, and adds the new cluster's client addresses to the ensemble's configuration. It
// changes nothing else. The caller must call Release afterwards, even after an error.
func (f *Fence) Prepare(ctx context.Context) error {
	f.ctx, f.stop = context.WithCancelCause(ctx)
	for i := range f.voters {
		newVoter := &voter{ready: make(chan *Conversation, 1), done: make(chan outcome, 1), last: f.Last}
		ensemble := f.Ensemble
		newVoter.Learner = Learner{
			Leaders:  ensemble.Leaders,
			Dialer:   ensemble.Dialer,
			User:     ensemble.User,
			Password: ensemble.Password,
			Timeout:  ensemble.Timeout,
			Number:   ensemble.Number + int64(i),
			voter:    newVoter,
		}
		newVoter.session = fencing.Session(newVoter.Number)
		f.voters[i] = newVoter
		f.all.Go(func() { f.stop(newVoter.followLeaders(f.ctx)) })
		for _, addresses := range f.Ensemble.Elections {
			f.all.Go(func() { newVoter.joinElections(f.ctx, addresses) })
		}
	}
	var observers []string // these members never connect, and the ensemble does not wait for them
	for i := range f.Clients {
		observers = append(observers, f.member(len(f.voters)+i, "observer", i))
	}
	change := wire.AppendBuffer(wire.AppendString(nil, strings.Join(observers, ",")), nil)
	if err := f.reconfigure(fencing.AnnounceCxid, wire.AppendLong(wire.AppendBuffer(change, nil), -1)); err != nil {
		return err
	}
	for {
		select {
		case <-f.ctx.Done():
			return context.Cause(f.ctx)
		// There is a new leader, so the clients were disconnected too. Start the wait again.
		case <-f.voters[1].ready:
		case f.leader = <-f.voters[0].ready:
		case <-time.After(ReadingTime):
			return nil
		}
	}
}

// member returns a line of the configuration, with one of the client addresses. Each line needs different ports.
func (f *Fence) member(i int, role string, clientIndex int) string {
	line := fmt.Sprintf("server.%d=127.0.0.1:%d:%d:%s", f.Ensemble.Number+int64(i), 2*i+1, 2*i+2, role)
	if clientIndex < len(f.Clients) {
		line += ";" + f.Clients[clientIndex]
	}
	return line
}

// Raise makes the ensemble commit its last transaction. If the leader fails, Raise continues with the next one.
// Until Release, the leader still sends transactions to other observers.
func (f *Fence) Raise() error {
	var members []string
	for i := range max(len(f.voters), len(f.Clients)) {
		role := "participant"
		if i >= len(f.voters) {
			role = "observer"
		}
		members = append(members, f.member(i, role, i))
	}
	change := wire.AppendBuffer(wire.AppendBuffer(nil, nil), nil) // no joining or leaving servers; a whole new list follows
	return f.reconfigure(fencing.FenceCxid, wire.AppendLong(wire.AppendString(change, strings.Join(members, ",")), -1))
}

// ReadingTime is how long clients get to read a changed configuration. Some may just be looking for a server, and the
// Java client pauses for up to a second before it tries the next one.
const ReadingTime = 5 * time.Second

// reconfigure requests a change until the ensemble commits or finally refuses it.
func (f *Fence) reconfigure(cxid int32, change []byte) error {
	first, second := f.voters[0], f.voters[1]
	for {
		if f.secondJoined && f.leader != nil {
			first.requestChange(f.leader, cxid, change)
		}
		select {
		case last := <-first.done:
			again, err := f.evaluate(last, cxid)
			if !again {
				return err
			}
			time.Sleep(electionPause)
		case <-f.ctx.Done():
			return context.Cause(f.ctx)
		case <-second.ready:
			f.secondJoined = true
		case f.leader = <-first.ready:
		}
	}
}

// evaluate checks the outcome of a request. The result 'again' is true if the request must be repeated.
func (f *Fence) evaluate(last outcome, cxid int32) (again bool, err error) {
	var txn zookeeper.Transaction
	if !txn.Decode(last.reply.Data) {
		return false, zookeeper.ErrPacket
	}
	if txn.Cxid != cxid {
		return true, nil // a duplicate reply to an earlier request
	}
	if txn.Op != wire.OpError {
		f.Entries = last.entries
		f.Zxid = f.Entries[len(f.Entries)-1].Zxid
		return false, nil
	}
	switch code := txn.Err(); code {
	case wire.ErrNewConfigNoQuorum, wire.ErrReconfigInProgress:
		return true, nil
	case wire.ErrReconfigDisabled:
		return false, ErrReconfigDisabled
	default:
		return false, fmt.Errorf("the ensemble has refused the change of its members: %w", code)
	}
}

// Release stops the voters. After Raise, this ends the ensemble.
func (f *Fence) Release() {
	f.stop(nil)
	f.all.Wait()
}
