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
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// sequenceDigits is the length of the number in the name of a sequential node.
const sequenceDigits = 10

// sequenceOf returns the number at the end of a name, if it looks like that of a sequential node.
func sequenceOf(name string) (number int64, ok bool) {
	if len(name) < sequenceDigits {
		return 0, false
	}
	digits := name[len(name)-sequenceDigits:]
	if digits[0] < '0' || digits[0] > '9' { // the usual case, for which ParseUint would allocate an error
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 31)
	return int64(n), err == nil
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

// Counters makes the numbers of new sequential nodes continue where the originals' would. Without it, numbers would be
// used again, and a queue's next entry could get the name of an imported one. The zero value is ready to use.
type Counters struct {
	// StepsMax limits how many children Raise creates and deletes in all. If it is 0, the limit is 1,000,000, and 100
	// more for each sequential node of the input. If it is negative, the counters stay as they are.
	StepsMax int64
	// ExtraSteps raises the limit that applies if StepsMax is 0.
	ExtraSteps int64
	// GuessedStepsMax makes Import.Plan fail if more steps than this are only guessed from the names of children, because
	// their parents' lines have no counter. 0 means no such limit.
	GuessedStepsMax int64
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
	// longNumberMin is the same for the last ten digits of a longer number. Those of a date and time, such as
	// 20270108120000, are higher. Lower ones may be the sequence number of a name whose prefix ends with a digit.
	longNumberMin = 100_000_000
)

// guessSequence returns the number at the end of a name, if that is more likely a sequence number than a time.
func guessSequence(name string) (number int64, ok bool) {
	number, ok = sequenceOf(name)
	if digits := len(name) - len(strings.TrimRight(name, "0123456789")); digits > sequenceDigits {
		return number, ok && number < longNumberMin
	}
	return number, ok && number < timestampMin
}

func (c *Counters) record(root string, n *Node) {
	if c.next == nil {
		c.next, c.exported = map[string]int64{}, map[string]int64{}
	}
	if n.Counter != nil {
		full := join(root, n.Path)
		c.exported[full] = *n.Counter
		c.next[full] = max(c.next[full], *n.Counter)
	}
	number, ok := guessSequence(path.Base(n.Path))
	if !ok {
		return
	}
	parent := join(root, path.Dir(n.Path))
	if counter, known := c.exported[parent]; known && number >= counter {
		return
	}
	c.next[parent] = max(c.next[parent], number+1)
	c.sequentialNodes++
}

// lowCounter is a counter that must be raised.
type lowCounter struct {
	parent      string
	next, steps int64
	exists      bool  // the parent exists already
	stated      bool  // the input has the counter; otherwise it is a guess from the names of the children
	err         error // why it cannot be raised
}

func (l *lowCounter) failure() error {
	return fmt.Errorf("the sequence counter of %s cannot be raised to %d, so new sequential children would get numbers "+
		"that are in use or were used before: %w", l.parent, l.next, l.err)
}

// findLow returns the counters that will be too low once the parents have got as many more children as the function
// 'creates' says. Those that need the fewest steps come first, and those beyond the limit have an error.
func (c *Counters) findLow(ctx context.Context, zk *client.Client, creates func(parent string) int64) ([]*lowCounter, error) {
	if c.StepsMax < 0 {
		return nil, nil
	}
	parents := slices.Sorted(maps.Keys(c.next))
	low := make([]*lowCounter, len(parents))
	err := parallel.UntilError(len(parents), concurrencyMax, func(i int) error {
		l := &lowCounter{parent: parents[i], next: c.next[parents[i]]}
		_, l.stated = c.exported[l.parent]
		stat, exists, err := zk.Exists(ctx, l.parent)
		if errors.Is(err, client.ErrNoAuth) {
			l.err, err = err, nil
		}
		l.exists = exists
		l.steps = l.next - counterOf(&stat) - creates(l.parent)
		low[i] = l
		return err
	})
	if err != nil {
		return nil, err
	}
	low = slices.DeleteFunc(low, func(l *lowCounter) bool { return l.steps <= 0 })
	slices.SortStableFunc(low, func(a, b *lowCounter) int { return cmp.Compare(a.steps, b.steps) })
	left := cmp.Or(c.StepsMax, c.ExtraSteps+stepsFixed+stepsPerNode*c.sequentialNodes)
	for _, l := range low {
		switch {
		case l.err != nil:
		case l.steps > left:
			l.err = unusableError(fmt.Sprintf("that takes %d steps, and %d are left; 'zabkeeper import' allows more with a higher --counter-steps",
				l.steps, left))
		default:
			left -= l.steps
		}
	}
	return low, nil
}

// checkGuesses returns an error if the counters need more guessed steps than GuessedStepsMax. The list is that of findLow.
func (c *Counters) checkGuesses(low []*lowCounter) error {
	var all, guessed int64
	var costliest *lowCounter
	for _, l := range low {
		if errors.Is(l.err, client.ErrNoAuth) { // no step is taken
			continue
		}
		all += l.steps
		if !l.stated {
			guessed += l.steps
			costliest = l
		}
	}
	if c.GuessedStepsMax == 0 || guessed <= c.GuessedStepsMax {
		return nil
	}
	return unusableError(fmt.Sprintf("some names end with ten digits, as those of sequential nodes do, and raising their parents' "+
		"counters would take %d steps of two writes each, most of all for %s; if these are sequence numbers, "+
		`run 'zabkeeper import' with --counter-steps %d; if not, use --counter-steps 0, or add "counter":0 to the parent's line`,
		guessed, costliest.parent, all))
}

// tryStep returns the error with which the servers would refuse a step below an existing parent.
func tryStep(ctx context.Context, zk *client.Client, parent string) (refusal, err error) {
	var ops client.Ops
	addFillers(&ops, parent, 1)
	return rehearse(ctx, zk, &ops)
}

// raise raises the counters that are too low, and returns those for which that has failed.
func (c *Counters) raise(ctx context.Context, zk *client.Client) ([]*lowCounter, error) {
	zk = cmp.Or(c.session, zk)
	low, err := c.findLow(ctx, zk, func(string) int64 { return 0 })
	if err != nil {
		return nil, err
	}
	var steps int64
	for _, l := range low {
		if l.err == nil {
			steps += l.steps
		}
	}
	announceSteps(c.Announce, steps)
	parallel.For(len(low), concurrencyMax, func(i int) {
		if l := low[i]; l.err == nil {
			l.err = raiseCounter(ctx, zk, l.parent, l.next)
		}
	})
	return slices.DeleteFunc(low, func(l *lowCounter) bool { return l.err == nil }), ctx.Err()
}

// Raise raises the counters of the recorded nodes. If the limit does not allow all, it prefers those that need the
// fewest steps. For each one that it cannot raise, it calls the function 'warn'.
func (c *Counters) Raise(ctx context.Context, zk *client.Client, warn func(error)) error {
	failed, err := c.raise(ctx, zk)
	if err != nil {
		return err
	}
	for _, l := range failed {
		warn(l.failure())
	}
	return nil
}
