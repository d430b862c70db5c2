package budget

import "math"

// Turns holds the claims of a worker that does its costly work one step at a time. A step lasts from Begin to End. A
// granted claim is called a turn, and is valid for one step. The worker keeps its place in a budget's queue only if it
// calls Await in every step. So a worker never holds a turn while it waits for something else.
type Turns struct {
	wake    func()
	current *Claim // the turn of this step; usually nil
	next    *Claim // what the worker waits for; usually nil
	asked   bool   // this step has called Await
	spent   int    // the bytes that the current turn has produced
}

// NewTurns returns the turns of a worker. The callback is called whenever a claim is granted, as in Budget.Claim.
func NewTurns(wake func()) Turns { return Turns{wake: wake} }

// Begin begins a step.
func (t *Turns) Begin() {
	if t.next != nil {
		t.takeGranted()
	}
}

func (t *Turns) takeGranted() {
	t.asked = false
	if t.next.Granted() {
		t.current, t.next = t.next, nil
		t.spent = 0
	}
}

// Has reports whether this step has a turn of b.
func (t *Turns) Has(b *Budget) bool { return t.current != nil && t.current.budget == b }

// Await asks the budget b for a turn in a later step, unless the worker is in that budget's queue already. It returns
// the claim, so that the caller can call Claim.Shrink.
func (t *Turns) Await(b *Budget, bytes int) *Claim {
	t.asked = true
	if t.next == nil || t.next.budget != b {
		release(&t.next)
		t.next = b.Claim(bytes, t.wake)
	}
	return t.next
}

// Waiting reports whether the worker has asked for a turn, and will be woken for it.
func (t *Turns) Waiting() bool { return t.next != nil }

// Allowance returns how many bytes the next piece of work may take in the current turn; 0 if the turn is over. While
// other workers wait, a turn ends after the given number of bytes, so that even a thousand waiting clients are all
// served before any of them times out.
func (t *Turns) Allowance(quantum int) int {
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

// Spend counts work of the current turn, and returns the pool that pays for its memory.
func (t *Turns) Spend(bytes int) Pool {
	t.spent += bytes
	return t.current.pool
}

// End ends a step.
func (t *Turns) End() {
	if t.current != nil || t.next != nil {
		t.releaseUnasked()
	}
}

func (t *Turns) releaseUnasked() {
	release(&t.current)
	if !t.asked {
		release(&t.next)
	}
}

// Close gives up all claims.
func (t *Turns) Close() {
	t.asked = false
	t.End()
}

func release(c **Claim) {
	if *c != nil {
		(*c).Release()
		*c = nil
	}
}
