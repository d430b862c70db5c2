package kerberos

import (
	"crypto/sha256"
	"maps"
	"sync"
	"time"
)

// usedAuthenticators belongs to the process, so that no reload forgets it.
var usedAuthenticators replayCache

// sweepEvery is how often a replayCache drops what has expired.
const sweepEvery = time.Minute

// replayCache remembers each authenticator for as long as its time is valid. It compares the encrypted bytes, as Java does. The
// library's cache compares only the name and the time, which two clients with one principal can share.
type replayCache struct {
	mu         sync.Mutex
	validUntil map[[sha256.Size]byte]time.Time
	sweptAt    time.Time
}

// add records an encrypted authenticator, and reports whether it is certain to be new.
func (c *replayCache) add(encrypted []byte, validUntil time.Time, clock func() time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := clock() // under the lock, so that no sweep has seen a later time
	if c.validUntil == nil {
		c.validUntil = map[[sha256.Size]byte]time.Time{}
	}
	if now.Sub(c.sweptAt) >= sweepEvery {
		c.sweptAt = now
		maps.DeleteFunc(c.validUntil, func(_ [sha256.Size]byte, until time.Time) bool { return until.Before(now) })
	}
	key := sha256.Sum256(encrypted)
	// An authenticator may have expired since the caller checked its time, and a sweep may then have dropped it.
	if _, isUsed := c.validUntil[key]; isUsed || validUntil.Before(now) {
		return false
	}
	c.validUntil[key] = validUntil
	return true
}
