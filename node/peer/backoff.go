package peer

import (
	"math/rand/v2"
	"time"
)

// backoff computes the waits between retries, which grow from backoffMin to backoffMax.
type backoff struct{ last time.Duration }

// next returns the next wait. Its random part keeps servers that lost each other at the same time from
// retrying at the same time.
func (b *backoff) next() time.Duration {
	b.last = min(max(2*b.last, backoffMin), backoffMax)
	return b.last/2 + rand.N(b.last/2)
}

func (b *backoff) reset() { b.last = 0 }
