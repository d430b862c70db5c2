package operate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/serve"
	"github.com/zabkeeper/zabkeeper/migration/backup"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// archiver adds a backup every so often, and archives all transactions in between. While the folder fails, the
// transactions wait on this machine.
type archiver struct {
	*backupMaker
	follower *serve.Follower
	data     string // directory of the follower
	currency currency

	current *archive
	next    *archive   // takes the place of current when the folder has it
	adding  chan added // nil unless the next backup is being written
	pruning sync.WaitGroup
	pruned  sync.Mutex
	urged   bool      // the next backup does not wait until it is due
	said    time.Time // when the last local problem was printed
}

type archive struct {
	*backup.Archive
	nodes   int
	printed bool
	torn    bool // the follower no longer has the transactions after its end
}

type added struct {
	*archive
	err error
}

const (
	// lastTime is for the last transactions, when the command is told to end.
	lastTime = 10 * time.Second
	// waitingMax is how much may wait on this machine for a store that fails, in bytes.
	waitingMax = 1 << 30
	// addAgain is the pause after the next backup could not be added.
	addAgain = time.Minute
)

// archive follows the cluster until ctx or the follower ends.
func (m *backupMaker) archive(ctx context.Context) (err error) {
	part, remove, err := m.folder.Unfinished()
	if err != nil {
		return err
	}
	defer remove()
	a := archiver{backupMaker: m, data: filepath.Join(part, "follower")}
	if a.follower, err = m.join.Follow(ctx, m.env, m.source, a.data); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.follower.Close()) }()
	// After ctx has ended, there is some time for what is not in the folder yet.
	last, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer a.pruning.Wait()
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastTime, cancel) })()

	first := a.add(ctx, last, true)
	if first.err != nil {
		return first.err
	}
	a.current = first.archive
	a.current.Explain()
	a.currency.note(backup.Proof{Zxid: first.Zxid, At: first.Current})
	running, stop := context.WithCancel(ctx)
	var confirming sync.WaitGroup
	confirming.Go(func() { a.follower.KeepConfirming(running, a.currency.note) })
	err = a.run(running, last)
	stop()
	confirming.Wait()
	if a.adding != nil {
		if late := <-a.adding; late.err == nil {
			a.next = late.archive
		}
	}
	return errors.Join(err, a.finish(ctx, last))
}

// run archives until ctx ends.
func (a *archiver) run(ctx, last context.Context) error {
	second, due := time.NewTicker(time.Second), time.NewTimer(a.every)
	defer second.Stop()
	defer due.Stop()
	for {
		if whole := a.follow(last); !whole && !a.urged && a.adding == nil {
			a.urged = true
			due.Reset(0)
		}
		select {
		case <-second.C:
			if err := a.checkCurrency(ctx); err != nil {
				return err
			}
		case <-due.C:
			if a.next != nil {
				due.Reset(addAgain) // the folder has not taken the last one yet
				break
			}
			a.adding = make(chan added, 1)
			go func(done chan<- added, torn bool) { done <- a.addNext(ctx, last, torn) }(a.adding, a.current.torn)
		case next := <-a.adding:
			a.adding, a.next, a.urged = nil, next.archive, false
			due.Reset(a.every)
			if next.err != nil {
				a.urged = true
				sayBackup(a.env)(fmt.Sprintf("the next backup could not be added, and the current one goes on; next try in %s: %v", addAgain, next.err))
				due.Reset(addAgain)
			}
		case <-a.follower.Done():
			return errors.New("the follower ended")
		case <-ctx.Done():
			return nil
		}
	}
}

// addNext adds the next backup. Unless the current one is torn, it first waits until the folder works, because both would
// have to send everything that was written in the meantime.
func (a *archiver) addNext(ctx, last context.Context, torn bool) added {
	if !torn {
		if _, err := a.folder.List(ctx); err != nil {
			return added{err: err}
		}
	}
	return a.add(ctx, last, false)
}

// add writes a backup to which transactions can be added, as soon as a quorum has confirmed that the follower is current.
func (a *archiver) add(ctx, last context.Context, first bool) added {
	proof, err := a.follower.Confirm(ctx)
	if err != nil {
		return added{err: err}
	}
	state, err := serve.LoadRunning(ctx, a.data, proof.Zxid)
	if err == nil && first { // the follower stays with its cluster
		_, err = a.check(ctx, state)
	}
	if err != nil {
		return added{err: err}
	}
	state.Confirmed = proof.At
	begun, err := a.folder.Begin(last, state)
	if err != nil {
		return added{err: err}
	}
	return added{archive: &archive{Archive: begun, nodes: state.Tree.NodeCount()}}
}

// follow archives what is new, and goes on with the next backup if it can. It returns false if the current backup
// cannot go on, because its folder has failed for too long.
func (a *archiver) follow(last context.Context) (whole bool) {
	proof := a.currency.latest()
	for _, to := range []*archive{a.current, a.next} {
		if to == nil || to.torn {
			continue
		}
		err := to.Follow(a.follower, waitingMax)
		if err == nil {
			err = to.Confirm(proof.Proof)
		}
		to.torn = errors.Is(err, wal.ErrTrimmed)
		a.report(to, err)
		if !to.printed && to.Sent() != 0 {
			to.printed = true
			a.made(to.Kept, to.nodes)
			a.pruning.Go(func() {
				if a.pruned.TryLock() { // otherwise, the store is slow, and the next backup tries it again
					defer a.pruned.Unlock()
					a.prune(last)
				}
			})
		}
	}
	if a.next != nil && a.next.torn {
		_ = a.next.Leave() // there will be another one
		a.next = nil
	}
	// The old backup must reach the beginning of the next one, so that no time is missing.
	if a.next != nil && a.next.Sent() != 0 && a.current.Sent() >= min(a.next.Zxid, a.current.end()) {
		_ = a.current.Leave() // the folder has all of it
		a.current, a.next = a.next, nil
		a.current.Explain()
	}
	return !a.current.torn
}

// end returns the last transaction that the archive can get.
func (a *archive) end() zxid.Zxid {
	if a.torn {
		return a.Last()
	}
	return math.MaxInt64
}

// report says once in a while that transactions cannot be archived on this machine, and when they are again.
func (a *archiver) report(to *archive, err error) {
	switch {
	case to.torn && to == a.current:
		sayBackup(a.env)(fmt.Sprintf("the folder or the cluster was out of reach for so long that transactions after %s are not archived; a new backup begins", to.Last()))
	case err != nil && time.Since(a.said) > time.Minute:
		a.said = time.Now()
		sayBackup(a.env)(fmt.Sprintf("new transactions are not archived, but the follower keeps some time of them: %v; trying again", err))
	case err == nil && to == a.current && !a.said.IsZero():
		a.said = time.Time{}
		sayBackup(a.env)("transactions are archived again")
	}
}

// finish archives everything that the cluster had acknowledged before ctx ended.
func (a *archiver) finish(ctx, last context.Context) error {
	last, cancel := context.WithTimeout(last, lastTime)
	defer cancel()
	var err error
	if ctx.Err() != nil {
		var proof backup.Proof
		if proof, err = a.follower.Confirm(last); err == nil {
			a.currency.note(proof)
		}
		for a.follow(last); err == nil && a.current.Last() < proof.Zxid; a.follow(last) {
			time.Sleep(time.Millisecond) // the follower's disk may not have them yet
			err = last.Err()
		}
	}
	err = errors.Join(err, a.current.Close(last))
	if a.next != nil {
		if a.next.Sent() == 0 {
			err = errors.Join(err, a.next.Leave())
		} else {
			err = errors.Join(err, a.next.Close(last))
		}
	}
	if err != nil { // as text: an ended context would look as if nothing were wrong
		return errors.New("the last transactions may be missing: " + err.Error())
	}
	return nil
}
