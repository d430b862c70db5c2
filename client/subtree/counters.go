package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/client"
)

// sequenceOf returns the number at the end of a name, if it looks like that of a sequential node.
func sequenceOf(name string) (number int64, ok bool) {
	const digits = 10
	if len(name) < digits {
		return 0, false
	}
	n, err := strconv.ParseUint(name[len(name)-digits:], 10, 31)
	return int64(n), err == nil
}

// stepsUnnoticed is how far an import may raise a sequence counter beyond the original's, by mistaking a child's name
// for a sequential one. An export includes Node.Counter only to prevent a larger excess, because versions before 0.7.0
// cannot read that field.
const stepsUnnoticed = 1000

// hasNumberFarAbove reports whether an import would mistake one of the names for a sequential one, and raise the
// parent's sequence counter far beyond its current value because of it.
func hasNumberFarAbove(names []string, counter int64) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		number, ok := sequenceOf(name)
		return ok && number >= counter+stepsUnnoticed && number < timestampMin
	})
}

// counterOf returns the number that a node's next sequential child gets. Cversion counts creations and deletions, and may have wrapped.
func counterOf(stat *client.Stat) int64 {
	return int64((uint32(stat.Cversion) + uint32(stat.NumChildren)) / 2)
}

// fillerName is the name of the child that raiseCounter creates and deletes.
const fillerName = ".counter"

// addFillers adds the operations that raise a node's counter by the given number of steps.
func addFillers(ops *client.Ops, parent string, steps int64) {
	child := path.Join(parent, fillerName)
	for range steps {
		ops.Create(child, nil, client.CreateOptions{}).Delete(child, client.AnyVersion)
	}
}

// raiseCounter raises a node's sequence counter to at least the value 'next'. No request sets that counter, but every
// create adds one to it. So raiseCounter creates and deletes a child within the same transaction, as often as needed.
// Only watches notice these children.
func raiseCounter(ctx context.Context, zk *client.Client, parent string, next int64) error {
	const (
		bytesOfPair = 80 // without the paths
		inFlight    = 8  // concurrent transactions, so that one disk sync covers several
	)
	child := path.Join(parent, fillerName)
	pairsMax := 1 + batchBytesMax/int64(bytesOfPair+2*len(child))
	for {
		var stat client.Stat
		var found bool
		err := retryOnConnectionLoss(func() (err error) {
			stat, found, err = zk.Exists(ctx, parent)
			return err
		})
		left := next - counterOf(&stat)
		if err != nil || !found || left <= 0 {
			return err
		}
		var batches []int64
		for ; left > 0 && len(batches) < inFlight; left -= pairsMax {
			batches = append(batches, min(left, pairsMax))
		}
		// Retrying is safe, because a repeated transaction only leaves a gap in the numbers.
		if err := forEachWithRetry(batches, func(pairs int64) error {
			var ops client.Ops
			addFillers(&ops, parent, pairs)
			_, err := zk.Multi(ctx, &ops)
			if errors.Is(err, client.ErrNoNode) {
				return nil // an empty container was deleted, which the next round sees
			}
			return err
		}); err != nil {
			return err
		}
	}
}

// quietStepsMax is how many steps (see raiseCounter) may be taken without telling the user. That many take a fraction
// of a second.
const quietStepsMax = 10_000

func announceSteps(announce func(message string), steps int64) {
	if announce != nil && steps > quietStepsMax {
		announce(fmt.Sprintf("raising the sequence counters takes %d steps, so %d writes follow, "+
			"which shorten the servers' history; --counter-steps sets a limit", steps, 2*steps))
	}
}

// attemptsMax limits the attempts at one request. Without a limit, a request that is too long would be retried forever,
// because the server closes the connection each time.
const attemptsMax = 10

// Counters makes the numbers of new sequential nodes continue after those of imported ones. Without it, a queue's next
// entry would get the name of an imported one, and fail for ever. The zero value is ready to use.
type Counters struct {
	// StepsMax limits how many children Raise creates and deletes in all. If it is 0, the limit is 1,000,000, and 100 more
	// for each sequential node of the input.
	StepsMax int64
	// Announce gets a message for people before Raise takes many steps. It may be nil.
	Announce func(message string)

	session         *client.Client   // the second session of an Import, or nil
	next            map[string]int64 // the required counter, by the parent's path
	exported        map[string]int64 // the counters that the input names, by path
	sequentialNodes int64            // how many nodes of the input look sequential
}

const (
	// A step is the creation and deletion of one child. The default limit on steps grows with the input, because a name may
	// end with ten digits without being sequential. The fixed part, which takes seconds, is for busy queues: they have few
	// entries with high numbers.
	stepsFixed   = 1_000_000
	stepsPerNode = 100
	// timestampMin is the lowest number in a name that is taken for a Unix time rather than a sequence number.
	timestampMin = 1_000_000_000
)

func (c *Counters) record(root string, n *Node) {
	if c.next == nil {
		c.next, c.exported = map[string]int64{}, map[string]int64{}
	}
	if n.Counter != nil {
		c.exported[join(root, n.Path)] = *n.Counter
	}
	number, ok := sequenceOf(path.Base(n.Path))
	if !ok || number >= timestampMin {
		return
	}
	parent := join(root, path.Dir(n.Path))
	if counter, known := c.exported[parent]; known && number >= counter {
		return
	}
	c.next[parent] = max(c.next[parent], number+1)
	c.sequentialNodes++
}

// Raise raises the counters above the numbers of the recorded nodes, beginning with the counters that need the fewest
// steps. If it cannot raise one, it calls the function 'warn' and goes on.
func (c *Counters) Raise(ctx context.Context, zk *client.Client, warn func(error)) error {
	zk = cmp.Or(c.session, zk)
	parents := slices.Sorted(maps.Keys(c.next))
	steps := make(map[string]int64, len(parents))
	for _, parent := range parents {
		stat, _, err := zk.Exists(ctx, parent)
		if err != nil && !errors.Is(err, client.ErrNoAuth) { // raiseCounter gets ErrNoAuth again, and it becomes a warning
			return err
		}
		steps[parent] = max(0, c.next[parent]-counterOf(&stat))
	}
	slices.SortStableFunc(parents, func(a, b string) int { return cmp.Compare(steps[a], steps[b]) })
	left := cmp.Or(c.StepsMax, stepsFixed+stepsPerNode*c.sequentialNodes)
	var planned int64
	for _, parent := range parents {
		if planned+steps[parent] <= left {
			planned += steps[parent]
		}
	}
	announceSteps(c.Announce, planned)
	for _, parent := range parents {
		var err error
		if steps[parent] > left {
			err = fmt.Errorf("that takes %d steps, and %d are left; if these children are sequential, run 'zabkeeper import' with a higher --counter-steps",
				steps[parent], left)
		} else if steps[parent] > 0 {
			left -= steps[parent]
			err = raiseCounter(ctx, zk, parent, c.next[parent])
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			warn(fmt.Errorf("the counter of %s was not raised to %d, so new sequential children will sort before the imported ones, "+
				"and may collide with them: %w", parent, c.next[parent], err))
		}
	}
	return nil
}
