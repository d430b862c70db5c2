package recipes

import (
	"math/rand/v2"
	"time"
)

const (
	// contentionGrowth is the factor by which each lost claim widens the window and lengthens the pause.
	contentionGrowth = 4
	// claimWindowMin and claimWindowMax limit among how many entries a Take chooses after a lost claim.
	claimWindowMin = 8
	claimWindowMax = 4096
	// claimPauseMin and claimPauseMax limit the longest pause of a Take after a lost claim.
	claimPauseMin = 4 * time.Millisecond
	claimPauseMax = 500 * time.Millisecond
)

// contention is what one call of LockingQueue.Take has learned about its competitors. Every lost claim is a transaction,
// so workers that collide spread out: over more entries if there are enough, and otherwise over time (design note
// "Competing workers spread out").
//
// The zero value chooses the first free entry, and never pauses. Every Take begins with it, so no entry starves.
type contention struct {
	width    int           // among how many entries to choose; 0 before a lost claim
	pauseMax time.Duration // 0 before a lost claim
}

// window returns among how many of the first free entries the next attempt chooses.
func (c *contention) window() int { return max(c.width, 1) }

// lose records a lost claim, and returns the pause before the next attempt. The attempt chose among so many candidates,
// saw so many open claims, and took so long.
func (c *contention) lose(candidates, claims int, took time.Duration) (pause time.Duration) {
	if candidates < c.window() { // there were too few entries to spread out over
		pause = c.pause()
	}
	// Each open claim stands for a worker that will soon compete too.
	c.width = min(max(contentionGrowth*c.width, claims, claimWindowMin), claimWindowMax)
	c.pauseMax = min(max(contentionGrowth*max(c.pauseMax, took), claimPauseMin), claimPauseMax)
	return pause
}

// wake records that the queue had no free entry, and has changed since. It returns the pause before the next attempt.
func (c *contention) wake() time.Duration {
	c.width = 0
	return c.pause()
}

// pause is never close to 0 after a lost claim. A worker that does not pause has then claimed a new entry before this
// one looks, so this one loses no more claims, and its pause stops growing.
func (c *contention) pause() time.Duration {
	if c.pauseMax == 0 {
		return 0
	}
	shortest := c.pauseMax / contentionGrowth
	return shortest + rand.N(c.pauseMax-shortest)
}
