package budget

import (
	"container/list"
	"math/bits"
	"sync"
	"sync/atomic"
)

// Pool is a part of a budget's memory.
type Pool uint8

// The pools.
const (
	Main Pool = iota
	Reserve
)

// reserveDivisor limits one claim to this fraction of the free reserve.
const reserveDivisor = 4

// Limits are the limits of a budget.
type Limits struct {
	MainBytes    int64 // 0 means no limit on memory
	ReserveBytes int64
	// Claims returns how many claims may be granted at a time. It must take no lock. A nil function means no limit.
	Claims func() int
}

// laneCount is the number of queues, or lanes, of waiting claims: one for each power of two up to 2 GiB.
const laneCount = 32

// Budget grants claims.
type Budget struct {
	limits    Limits
	contended atomic.Bool
	halfFull  atomic.Bool

	mu       sync.Mutex
	used     [2]int64             // by Pool
	granted  int                  // how many claims are granted
	waiting  int                  // how many claims are waiting
	lanes    [laneCount]list.List // the waiting claims, by the bit length of their size
	lastLane int                  // the lane from which a claim was last granted
	claims   uint64               // how many claims have ever been made
}

// New returns a budget of which nothing is used.
func New(limits Limits) *Budget { return &Budget{limits: limits} }

// Claim is a place in a budget's queue, and once it is granted, the right to do the work.
type Claim struct {
	budget  *Budget
	bytes   int64
	number  uint64
	wake    func()
	place   *list.Element // nil once it has left the queue
	pool    Pool          // set before the flag below
	granted atomic.Bool
}

// Claim queues a claim for this many bytes. The callback is called when the claim is granted, perhaps before Claim
// returns, and must take no lock of a connection.
func (b *Budget) Claim(bytes int, wake func()) *Claim {
	c := &Claim{budget: b, bytes: int64(bytes), wake: wake}
	b.updateAndGrant(func() {
		b.claims++
		c.number = b.claims
		c.joinQueue()
	})
	return c
}

// Granted reports whether the work may begin.
func (c *Claim) Granted() bool { return c.granted.Load() }

// Shrink lowers the size of a waiting claim to the given bytes, but only if they are at most half of its present size.
// The claim keeps its age. Shrink reports whether the claim still waits.
func (c *Claim) Shrink(bytes int) (waits bool) {
	c.budget.updateAndGrant(func() {
		waits = c.place != nil
		if waits && int64(bytes) <= c.bytes/2 {
			c.leaveQueue()
			c.bytes = int64(bytes)
			c.joinQueue()
		}
	})
	return waits && !c.Granted()
}

// Release ends a claim, whether or not it was granted. Call it once.
func (c *Claim) Release() {
	b := c.budget
	b.updateAndGrant(func() {
		if c.place != nil {
			c.leaveQueue()
			return
		}
		b.granted--
		b.used[c.pool] -= c.bytes
	})
}

// Charge counts memory that stays in use after its claim is released, or that never had a claim. A negative number
// frees it again.
func (b *Budget) Charge(pool Pool, bytes int64) {
	b.updateAndGrant(func() { b.used[pool] += bytes })
}

// Contended reports whether claims are waiting.
func (b *Budget) Contended() bool { return b.contended.Load() }

// HalfFull reports whether more than half of the main pool is used.
func (b *Budget) HalfFull() bool { return b.halfFull.Load() }

// Exhausted reports whether the oldest waiting claim lacks memory.
func (b *Budget) Exhausted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting > 0 && !b.mainPoolHasSpace(b.oldest())
}

// Idle reports whether there are no claims, and no memory is charged.
func (b *Budget) Idle() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.granted == 0 && b.waiting == 0 && b.used == [2]int64{}
}

// updateAndGrant calls the given function with the lock held, and then grants the waiting claims that now fit.
func (b *Budget) updateAndGrant(do func()) {
	b.mu.Lock()
	do()
	var granted []*Claim
	for c := b.nextToGrant(); c != nil; c = b.nextToGrant() {
		c.leaveQueue()
		b.granted++
		b.used[c.pool] += c.bytes
		c.granted.Store(true)
		granted = append(granted, c)
	}
	b.contended.Store(b.waiting > 0)
	b.halfFull.Store(b.limits.MainBytes > 0 && b.used[Main] > b.limits.MainBytes/2)
	b.mu.Unlock()
	for _, c := range granted {
		c.wake()
	}
}

// nextToGrant returns the claim to grant, with its pool, or nil. mu is held.
func (b *Budget) nextToGrant() *Claim {
	if b.waiting == 0 || b.limits.Claims != nil && b.granted >= b.limits.Claims() {
		return nil
	}
	oldest := b.oldest()
	for i := range laneCount {
		lane := (b.lastLane + 1 + i) % laneCount
		c := b.firstInQueue(lane)
		switch {
		case c == nil:
			continue
		case b.limits.MainBytes == 0, c == oldest && b.mainPoolHasSpace(c):
			c.pool = Main
		case c.bytes <= max(0, b.limits.ReserveBytes-b.used[Reserve])/reserveDivisor:
			c.pool = Reserve
		default:
			continue
		}
		b.lastLane = lane
		return c
	}
	return nil
}

// mainPoolHasSpace reports whether the main pool can take a claim. A claim of any size fits if the pool is at least half
// empty. mu is held.
func (b *Budget) mainPoolHasSpace(c *Claim) bool {
	limit := b.limits.MainBytes
	return limit == 0 || b.used[Main]+min(c.bytes, limit/2) <= limit
}

// oldest returns the claim that has waited longest. mu is held.
func (b *Budget) oldest() (oldest *Claim) {
	for lane := range laneCount {
		if c := b.firstInQueue(lane); c != nil && (oldest == nil || c.number < oldest.number) {
			oldest = c
		}
	}
	return oldest
}

func (b *Budget) firstInQueue(lane int) *Claim {
	if front := b.lanes[lane].Front(); front != nil {
		return front.Value.(*Claim)
	}
	return nil
}

func (c *Claim) queue() *list.List {
	return &c.budget.lanes[min(bits.Len64(uint64(c.bytes)), laneCount-1)]
}

// joinQueue puts a claim behind the older ones of its lane.
func (c *Claim) joinQueue() {
	lane := c.queue()
	older := lane.Back()
	for older != nil && older.Value.(*Claim).number > c.number {
		older = older.Prev()
	}
	if older == nil {
		c.place = lane.PushFront(c)
	} else {
		c.place = lane.InsertAfter(c, older)
	}
	c.budget.waiting++
}

func (c *Claim) leaveQueue() {
	c.queue().Remove(c.place)
	c.place = nil
	c.budget.waiting--
}
