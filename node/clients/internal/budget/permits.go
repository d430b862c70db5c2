package budget

import "math"

// Permits holds the claims of a worker that does its costly work one step at a time. A step lasts from BeginStep to EndStep. A
// granted claim is called a permit, and is valid for one step. The worker keeps its place in a budget's queue only if it
// calls Request in every step. So a worker never holds a permit while it waits for something else.
type Permits struct {
	wake    func()
	current *Claim // the permit of this step; usually nil
	next    *Claim // what the worker waits for; usually nil
	asked   bool   // this step has called Request
	spent   int    // the bytes that the current permit has produced
}

// NewPermits returns the permits of a worker. The callback is called whenever a claim is granted, as in Budget.Claim.
func NewPermits(wake func()) Permits { return Permits{wake: wake} }

// BeginStep begins a step.
func (t *Permits) BeginStep() {
	if t.next != nil {
		t.takeGranted()
	}
}

func (t *Permits) takeGranted() {
	t.asked = false
	if t.next.Granted() {
		t.current, t.next = t.next, nil
		t.spent = 0
	}
}

// Has reports whether this step has a permit of b.
func (t *Permits) Has(b *Budget) bool { return t.current != nil && t.current.budget == b }

// Request asks the budget b for a permit in a later step, unless the worker is in that budget's queue already. It returns
// the claim, so that the caller can call Claim.Shrink.
func (t *Permits) Request(b *Budget, bytes int) *Claim {
	t.asked = true
	if t.next == nil || t.next.budget != b {
		release(&t.next)
		t.next = b.Claim(bytes, t.wake)
	}
	return t.next
}

// Waiting reports whether the worker has asked for a permit, and will be woken for it.
func (t *Permits) Waiting() bool { return t.next != nil }

// BytesAllowed returns how many bytes the next piece of work may take with the current permit; 0 if the permit is used up. While
// other workers wait, a permit ends after the given number of bytes, so that even a thousand waiting clients are all
// served before any of them times out.
func (t *Permits) BytesAllowed(quantum int) int {
	c := t.current
	if t.spent >= quantum && c.budget.Contended() {
		return 0
	}
	if c.pool == Main {
		return math.MaxInt
	}
	claimed := max(int(c.bytes), quantum)
	if t.spent >= claimed {
		return 0
	}
	return 2 * claimed // allow more, because a claim may be only a lower bound
}

// Spend counts work of the current permit, and returns the pool that pays for its memory.
func (t *Permits) Spend(bytes int) Pool {
	t.spent += bytes
	return t.current.pool
}

// EndStep ends a step.
func (t *Permits) EndStep() {
	if t.current != nil || t.next != nil {
		t.releaseStepClaims()
	}
}

func (t *Permits) releaseStepClaims() {
	release(&t.current)
	if !t.asked {
		release(&t.next)
	}
}

// Close gives up all claims.
func (t *Permits) Close() {
	t.asked = false
	t.EndStep()
}

func release(c **Claim) {
	if *c != nil {
		(*c).Release()
		*c = nil
	}
}
