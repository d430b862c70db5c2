package recipes

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
)

const (
	// takePage is how many entries a Take lists at least.
	takePage = 64
	// claimWindowMin and claimWindowMax limit among how many entries a Take chooses after a lost claim. Each loss widens
	// that window by the factor claimWindowGrowth.
	claimWindowMin    = 8
	claimWindowMax    = 4096
	claimWindowGrowth = 4
	// listingCost is the number of round trips that a new listing of the queue takes. A claim takes one.
	listingCost = 2
	// lossPauseMax limits how long a call that has lost to its competitors lets them go first.
	lossPauseMax = 500 * time.Millisecond
	// lossPauseGrowth is the factor by which a lost transaction lengthens a backoff.
	lossPauseGrowth = 4
)

// backoff paces one call that competes with others for the same znode. A lost attempt may be a transaction, so the call pauses after each
// loss, and longer after each one that has cost a transaction (design note "Competing workers spread out").
type backoff struct{ length time.Duration }

// lengthen records a lost transaction, whose attempt began at this time.
func (b *backoff) lengthen(began time.Time) {
	b.length = min(lossPauseGrowth*max(b.length, time.Since(began), time.Millisecond), lossPauseMax)
}

func (b *backoff) pause(ctx context.Context) error {
	if !wait.For(b.length/2+rand.N(b.length/2+1), ctx.Done()) {
		return ctx.Err()
	}
	return nil
}

// contention is what one call of LockingQueue.Take has learned about its competitors. Every lost claim is a transaction,
// so workers that collide spread out over the entries, and idle ones leave a new entry to a few of them (design note
// "Competing workers spread out").
//
// The zero value chooses the first free entry, and never pauses. Every Take begins with it, so no entry starves.
type contention struct {
	width       int           // among how many entries to choose; 0 before a lost claim
	competitors int           // the most claims that were open at once since a lost claim; 0 before it
	pauseMax    time.Duration // for how long the competitors get a head start
}

// window returns among how many of the first free entries the next attempt chooses.
func (c *contention) window() int { return max(c.width, 1) }

// lose records a lost claim, which has taken so long. Its listing had so many open claims.
func (c *contention) lose(claims int, took time.Duration) {
	// Each open claim stands for a worker that will soon compete too.
	c.width = min(max(claimWindowGrowth*c.width, claims, claimWindowMin), claimWindowMax)
	c.competitors = max(c.competitors, claims, 1)
	c.pauseMax = min(2*(listingCost+1)*took, lossPauseMax)
}

// limitTo records that a listing has reached the next priority after so many free entries. A wider
// window would add no choice, and only make the next listing longer.
func (c *contention) limitTo(choices int) { c.width = min(c.width, max(choices, takePage)) }

// yieldsToOtherWorkers records the open claims of a listing. It reports whether enough competitors have ended their jobs to take all
// free entries. The Take that has begun last has seen no such competitor, so it claims a new entry at once.
func (c *contention) yieldsToOtherWorkers(claims, free int) bool {
	if c.competitors > 0 {
		c.competitors = max(c.competitors, claims)
	}
	return claims+free <= c.competitors
}

// pause returns how long to wait for the competitors, which may have stopped working.
func (c *contention) pause() time.Duration { return rand.N(c.pauseMax + 1) }
