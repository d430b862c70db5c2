package handshake

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
)

// ConnectionThrottle limits how fast clients connect. Each connection takes tokens from a bucket, and is
// closed if there are not enough.
type ConnectionThrottle struct {
	Tokens    int // size of the bucket; 0 means no limit
	FillTime  time.Duration
	FillCount int // tokens added every FillTime

	// If the bucket is empty repeatedly, a growing share of clients is refused at random without further checks. A
	// FreezeTime of 0 disables this.
	FreezeTime    time.Duration // the shortest time between two changes of that share
	DropIncrease  float64
	DropDecrease  float64
	DecreaseRatio float64 // the share decreases if at most this part of the bucket is missing

	WeightEnabled                          bool // if it is false, each connection takes one token
	GlobalWeight, LocalWeight, RenewWeight int
}

// tokenBucket implements ConnectionThrottle.
type tokenBucket struct {
	opt ConnectionThrottle

	mu            sync.Mutex
	tokens        int
	filledAt      time.Duration     // when tokens were last added
	dropChangedAt time.Duration     // when dropShare last changed
	dropShare     float64           // share of connections refused at random
	missing       latency.NumberSum // tokens missing at each request
}

func (b *tokenBucket) init(o ConnectionThrottle, now time.Duration) {
	if o.FillTime <= 0 {
		o.FillTime = time.Millisecond
	}
	b.opt = o
	b.tokens = o.Tokens
	b.filledAt = now
	b.dropChangedAt = now
}

// weight returns the tokens that a connection costs.
func (b *tokenBucket) weight(renewed, local bool) int {
	switch o := &b.opt; {
	case !o.WeightEnabled:
		return 1
	case renewed:
		return o.RenewWeight
	case local:
		return o.LocalWeight
	}
	return b.opt.GlobalWeight
}

// take reports whether a connection is allowed, and removes its tokens. The last argument is a random number below 1.
func (b *tokenBucket) take(cost int, now time.Duration, random float64) bool {
	o := &b.opt
	if o.Tokens <= 0 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refill(now)
	b.missing.Add(o.Tokens - b.tokens)
	b.adjustDropChance(now)
	if random < b.dropShare || b.tokens < cost {
		return false
	}
	b.tokens -= cost
	return true
}

// refill adds the tokens of the periods that have passed. b.mu is held.
func (b *tokenBucket) refill(now time.Duration) {
	periods := (now - b.filledAt) / b.opt.FillTime
	if periods <= 0 {
		return
	}
	b.filledAt += periods * b.opt.FillTime
	missing := int64(b.opt.Tokens - b.tokens)
	useful := min(int64(periods), missing) // so that the product cannot overflow
	b.tokens += int(min(missing, useful*int64(b.opt.FillCount)))
}

// adjustDropChance adjusts the share that is refused at random. b.mu is held.
func (b *tokenBucket) adjustDropChance(now time.Duration) {
	o := &b.opt
	if o.FreezeTime <= 0 || now-b.dropChangedAt < o.FreezeTime {
		return
	}
	missing := o.Tokens - b.tokens
	switch {
	case missing >= o.Tokens:
		b.dropShare = min(1, b.dropShare+o.DropIncrease)
	case float64(missing) <= o.DecreaseRatio*float64(o.Tokens):
		b.dropShare = max(0, b.dropShare-o.DropDecrease)
	default:
		return
	}
	b.dropChangedAt = now
}

// TokenDeficit describes how many tokens were missing when clients connected, and the share of clients that
// is refused at random.
type TokenDeficit struct {
	Drop    float64
	Missing latency.NumberSum
}

func (b *tokenBucket) deficit() TokenDeficit {
	b.mu.Lock()
	defer b.mu.Unlock()
	return TokenDeficit{b.dropShare, b.missing}
}

// TokenDeficit returns the state of the limit on new connections.
func (a *Admitter) TokenDeficit() TokenDeficit { return a.bucket.deficit() }

// takeTokens takes the tokens for this kind of session from the bucket. If there are too few, it logs that and returns false.
func (a *Admitter) takeTokens(who *identity.Client, renewed, local bool) bool {
	taken := a.bucket.take(a.bucket.weight(renewed, local), a.host.Now(), a.randomForBucket())
	if !taken {
		who.LogRefusal(clientlog.ConnectionThrottled, clientlog.Details{})
	}
	return taken
}

// randomForBucket returns a random number below 1.
func (a *Admitter) randomForBucket() float64 {
	if a.bucket.opt.Tokens <= 0 {
		return 0
	}
	var b [8]byte
	a.host.Random(b[:])
	return float64(binary.LittleEndian.Uint64(b[:])>>11) / (1 << 53)
}
