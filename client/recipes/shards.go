package recipes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// ErrPartitions means that the shards at a path have another number of partitions, or that the number is out of range.
var ErrPartitions = errors.New("wrong number of partitions")

// The children of the path of Shards.
const (
	shardsPlan    = "plan"
	shardsMembers = "members" // an ephemeral znode for each instance
	shardsOwners  = "owners"  // a Lock for each partition
)

const (
	// partitionsMax keeps the plan small, and the confirmations of one instance's locks below a few thousand a second.
	partitionsMax = 4096
	// memberIDLength is short, because the plan repeats an ID for each partition.
	memberIDLength = 16
	// planStagger is how much longer than the previous member each one waits before it writes a plan, up to planDelayMax. So usually only
	// the first one writes, and no hand-over waits for a member that has frozen.
	planStagger  = 50 * time.Millisecond
	planDelayMax = time.Second
	// shardPause is the time before an instance takes a partition again that it has lost.
	shardPause = 250 * time.Millisecond
)

// Shards spreads a fixed number of partitions over the instances of a service. Each partition is a Lock, at PATH/owners/NUMBER.
//
// Guarantees: a partition has at most one owner, and every new owner has a higher fencing token. The shares of the live instances differ
// by at most one. If an instance comes or goes, only as many partitions move as that requires. An instance hands a partition over as
// soon as its work has returned. The partitions of one that has crashed or is cut off move when its session expires.
type Shards struct {
	c          *client.Client
	path       string
	partitions int
	identifier string
}

// NewShards returns the shards at path, with partitions from 0 to partitions-1. There can be up to 4,096 partitions. Their number stays
// until an operator stops all instances and deletes PATH/plan.
//
// The identifier names this instance, also in ShardOwners. It should be unique, and stay the same after a restart. Instances with equal
// identifiers have one share between them: one works, and the others log that, and wait until it has gone. With an empty identifier,
// each run gets a share, which it keeps after a crash until its session expires.
func NewShards(c *client.Client, path string, partitions int, identifier string) *Shards {
	return &Shards{c, path, partitions, identifier}
}

// Run takes part as an instance, and calls the function 'work' in a goroutine for each partition that it gets. The function's context
// is canceled when the partition must move or is lost, and fences writes as that of Lock.Do does. If the instance gets the partition
// again, the function is called again, with a new token. A function that returns nil early keeps its partition.
//
// If the function fails because of the loss of its lock or connection, it is called again too. Any other error of it ends Run. The
// partition then moves on, so an error that recurs there ends every instance in turn: handle such errors in the function.
// Otherwise Run goes on until ctx or the client ends. It returns the reason, once all calls of the function have returned.
func (s *Shards) Run(ctx context.Context, work func(ctx context.Context, partition int, token int64) error) error {
	if s.partitions < 1 || s.partitions > partitionsMax {
		return fmt.Errorf("shards %s: %w: %d is not between 1 and %d", s.path, ErrPartitions, s.partitions, partitionsMax)
	}
	return retryInNewSession(ctx, s.c, func(pinned context.Context) error {
		ctx, fail := context.WithCancelCause(pinned)
		in := &instance{Shards: s, id: s.memberID(), run: s.identifier + "\n" + newID(), work: work, fail: fail, stops: map[int]context.CancelFunc{}}
		fail(in.followPlan(ctx))
		// Leave first, so that the successors already wait when the work on a partition returns.
		left := cleanUp(ctx, s.c, func(ctx context.Context) error { return removeOwn(ctx, s.c, in.member(), in.isOwn) })
		in.workers.Wait()
		left.awaitBriefly()
		// The cause of the caller's context is not ours: if it were an expiry, Run would begin again forever.
		return cmp.Or(pinned.Err(), context.Cause(ctx))
	})
}

// memberID is the same for all runs of a named instance, so that those that have crashed get no shares of their own.
func (s *Shards) memberID() string {
	if s.identifier == "" {
		return newID()[:memberIDLength]
	}
	sum := sha256.Sum256([]byte(s.identifier))
	return hex.EncodeToString(sum[:])[:memberIDLength]
}

func (s *Shards) child(name string) string { return zpath.Child(s.path, name) }

func partitionPath(path string, partition int) string {
	return zpath.Child(zpath.Child(path, shardsOwners), strconv.Itoa(partition))
}

// instance is the part of a Run that belongs to one session.
type instance struct {
	*Shards
	id      string
	run     string // the data of its member's znode; it is unique, because instances may share an identifier and a session
	work    func(context.Context, int, int64) error
	fail    context.CancelCauseFunc
	stops   map[int]context.CancelFunc // of the workers, by partition
	workers sync.WaitGroup
}

func (in *instance) member() string { return zpath.Child(in.child(shardsMembers), in.id) }

func (in *instance) isOwn(member []byte, _ client.Stat) bool { return string(member) == in.run }

// followPlan keeps the instance's workers as the plan says, and the plan as the members require, until it fails.
func (in *instance) followPlan(ctx context.Context) error {
	for {
		data, stat, planChanged, err := getW(ctx, in.c, in.child(shardsPlan))
		switch {
		case errors.Is(err, client.ErrNoNode):
			err = in.createPlan(ctx)
		case err == nil:
			err = in.applyPlan(ctx, data, stat, planChanged)
			planChanged.stop()
		}
		if err != nil {
			return err
		}
	}
}

func (in *instance) createPlan(ctx context.Context) error {
	if err := ensurePath(ctx, in.c, in.path); err != nil {
		return err
	}
	_, err := in.c.Create(ctx, in.child(shardsPlan), make(plan, in.partitions).encode(), client.CreateOptions{})
	return unlessOutdated(err)
}

// applyPlan returns when the plan or the members may have changed.
func (in *instance) applyPlan(ctx context.Context, data []byte, stat client.Stat, planChanged watch) error {
	current, err := decodePlan(in.child(shardsPlan), data)
	if err != nil {
		return err
	}
	if len(current) != in.partitions {
		return fmt.Errorf("shards %s: %w: it has %d, not %d; to change that, stop all instances, and delete %s",
			in.path, ErrPartitions, len(current), in.partitions, in.child(shardsPlan))
	}
	// The members are read after the plan, so they are at least as new as those from which it was made.
	members, membersChanged, err := childrenW(ctx, in.c, in.child(shardsMembers))
	if err != nil {
		return err
	}
	defer membersChanged.stop()
	rank := slices.Index(members, in.id)
	if rank < 0 {
		own := createRequest{dir: in.child(shardsMembers), names: []string{in.id}, data: in.run}
		return own.createUnique(ctx, in.c)
	}
	switch member, owner, err := read(ctx, in.c, in.member()); {
	case err != nil:
		return unlessOutdated(err)
	case !in.isOwn(member, owner):
		in.runWorkers(ctx, make(plan, in.partitions))
		logWait(in.c, "no partitions yet: an earlier run or another instance has the same identifier; waiting until it has gone",
			owner, "path", in.path, "identifier", in.identifier)
		return untilGone(ctx, in.c, in.member())
	}
	in.runWorkers(ctx, current)
	next := current.balanced(members)
	var ownTurn <-chan time.Time
	if !slices.Equal(next, current) {
		ownTurn = time.After(min(time.Duration(rank)*planStagger, planDelayMax))
	}
	select {
	case <-ownTurn:
		return unlessOutdated(setIfUnchanged(ctx, in.c, in.child(shardsPlan), next.encode(), stat))
	case e := <-planChanged.events:
		return e.Err
	case e := <-membersChanged.events:
		return e.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// runWorkers starts and stops workers, so that there is one for each of the instance's partitions.
func (in *instance) runWorkers(ctx context.Context, p plan) {
	for partition, owner := range p {
		switch stop, runs := in.stops[partition]; {
		case runs && owner != in.id:
			stop()
			delete(in.stops, partition)
		case !runs && owner == in.id:
			ctx, stop := context.WithCancel(ctx)
			in.stops[partition] = stop
			in.workers.Go(func() {
				if err := in.own(ctx, partition); ctx.Err() == nil {
					in.fail(fmt.Errorf("partition %d of %s: %w", partition, in.path, err))
				}
			})
		}
	}
}

// own does the work of a partition whenever it holds its lock, until ctx ends or something fails for good.
func (in *instance) own(ctx context.Context, partition int) error {
	lock := NewLock(in.c, partitionPath(in.path, partition), LockOptions{Identifier: in.identifier})
	for {
		var failure error
		err := lock.whileHeld(ctx, func(ctx context.Context, held *Held) error {
			err := in.work(ctx, partition, held.Token())
			if err == nil {
				<-ctx.Done()
			}
			if ctx.Err() == nil && !isTemporaryLoss(err) {
				failure = err
			}
			return failure
		})
		if failure != nil || err != nil && !isTemporaryLoss(err) && !overloaded(err) {
			return err
		}
		if !wait.For(shardPause, ctx.Done()) {
			return ctx.Err()
		}
	}
}

func isTemporaryLoss(err error) bool {
	return errors.Is(err, ErrLost) || errors.Is(err, ErrSilence) || errors.Is(err, client.ErrSessionExpired) || isConnectionError(err)
}

// ShardOwners returns the owner of each partition of the Shards at path; the zero value stands for none. It takes no part, and needs only
// the permission to read. Like every read, it may lag behind.
func ShardOwners(ctx context.Context, c *client.Client, path string) ([]Leader, error) {
	planPath := zpath.Child(path, shardsPlan)
	data, _, err := read(ctx, c, planPath)
	if err != nil {
		return nil, err
	}
	p, err := decodePlan(planPath, data)
	if err != nil {
		return nil, err
	}
	owners := make([]Leader, len(p))
	err = parallel.UntilError(len(p), readBatch, func(partition int) error {
		dir := partitionPath(path, partition)
		names, err := children(ctx, c, dir)
		if err != nil {
			return err
		}
		for _, m := range contendersOf(names, allInfixes...) {
			data, stat, err := read(ctx, c, zpath.Child(dir, m.name))
			if !errors.Is(err, client.ErrNoNode) { // otherwise it has just passed the lock on
				owners[partition] = Leader{string(data), stat.Czxid}
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return owners, nil
}
