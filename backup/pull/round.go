package pull

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// redialsPerMember makes it unlikely, below 1 in 5,000, that a balancer which chooses at random never chooses a certain server.
	redialsPerMember = 8
	// redialTimeMax limits the delay of a verdict that all servers would give.
	redialTimeMax = 15 * time.Second
)

// round is one call's search for a server that has what it needs. An address is not a server: one that is no member's own may be
// a balancer's, so the round dials it again until it has met every member. It is not safe for concurrent use.
type round struct {
	r *Reader

	tried    map[string]bool // by address
	met      map[uint32]bool // by the server's number
	shared   []string        // the addresses that have led to a server, and may lead to others
	redials  int
	redialed time.Time // the first time

	// left has the connections that have not helped. They stay open, so that a balancer which counts connections chooses another server.
	left []*connection
}

func newRound(r *Reader) *round {
	return &round{r: r, tried: map[string]bool{}, met: map[uint32]bool{}}
}

// end closes the connections that the round has left. It does so in the background, because their servers may be frozen.
func (v *round) end() {
	for _, c := range v.left {
		v.r.closing.Go(c.close)
	}
	v.left = nil
}

// do calls fn with one server after the other, until it succeeds. It gives up once all have been tried, if one has given a
// verdict. Otherwise it looks for a server for the given time.
func (v *round) do(ctx context.Context, patience time.Duration, fn func(*connection) error) error {
	var verdict, failure error
	var giveUpAt time.Time
	for ctx.Err() == nil {
		c, err := v.next(ctx, verdict != nil)
		if c != nil {
			if err = fn(c); err == nil {
				return nil
			}
			if ctx.Err() == nil {
				v.leave(ctx, c, err)
			}
		}
		if giveUpAt.IsZero() {
			giveUpAt = time.Now().Add(patience)
		}
		switch {
		case isVerdict(err) && (verdict == nil || !IsRefusal(err)):
			verdict = err
		case err != nil:
			failure = err
		case verdict != nil:
			return verdict
		case time.Now().After(giveUpAt):
			return fmt.Errorf("%w: %s", ErrNoServer, remote.Reason(failure))
		default:
			v.end()
			*v = *newRound(v.r)
			wait.For(roundPause, ctx.Done())
		}
	}
	return ctx.Err()
}

// next returns the Reader's connection, or makes one. It returns neither a connection nor an error if nothing is left to try.
func (v *round) next(ctx context.Context, mayRedial bool) (*connection, error) {
	r := v.r
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if r.current != nil {
		if r.current.alive.Err() == nil { // otherwise it was lost earlier, and its server may be back
			v.tried[r.last] = true
		}
		return r.current, nil
	}
	address, probes := v.untriedAddress(), true
	if address == "" && mayRedial {
		// A probe takes a turn at a balancer too. With the same number of turns in each attempt, all might end at one server.
		address, probes = v.redialAddress(), rand.N(2) == 0
	}
	if address == "" {
		return nil, nil
	}
	r.last, v.tried[address] = address, true
	if probes {
		if err := r.members.probe(ctx, address); err != nil {
			return nil, err
		}
	}
	c, err := connect(ctx, r.members, address, r.token)
	r.current = c
	return c, err
}

// untriedAddress returns the first such address after the Reader's latest one, or "".
func (v *round) untriedAddress() string {
	all := v.r.members.addresses()
	next := slices.Index(all, v.r.last) + 1
	for _, address := range slices.Concat(all[next:], all[:next]) {
		if !v.tried[address] {
			return address
		}
	}
	return ""
}

// redialAddress returns an address that may lead to a member which the round has not met, or "".
func (v *round) redialAddress() string {
	if v.redials == 0 {
		v.redialed = time.Now()
	}
	members := len(v.r.members.listed())
	if len(v.shared) == 0 || members < 2 || v.unvisited() == 0 || v.redials >= redialsPerMember*members || time.Since(v.redialed) > redialTimeMax {
		return ""
	}
	v.redials++
	return v.shared[v.redials%len(v.shared)]
}

// unvisited counts the members that the round has not met.
func (v *round) unvisited() (count int) {
	for _, m := range v.r.members.listed() {
		if !v.met[m.Number] {
			count++
		}
	}
	return count
}

// leave notes which server has failed with this error, and makes the Reader turn to another one.
func (v *round) leave(ctx context.Context, c *connection, why error) {
	r, address := v.r, *c.address.Load()
	member := r.members.numberAt(address)
	if member == 0 && !slices.Contains(v.shared, address) && slices.Contains(r.members.cluster.Addresses(), address) {
		v.shared = append(v.shared, address)
	}
	if isVerdict(why) {
		if member == 0 && c.server.Load() == 0 && !IsRefusal(why) { // an error does not name its server
			_, _ = c.ask(ctx, wire.CopyRequest{Part: wire.CopyList}, nil)
		}
		v.met[cmp.Or(c.server.Load(), member)] = true
	}
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.current == c {
		r.current, v.left = nil, append(v.left, c)
	}
}

// returnTo makes the Reader go on with a connection that this round has left.
func (v *round) returnTo(c *connection) {
	r := v.r
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if i := slices.Index(v.left, c); i >= 0 && r.current == nil {
		r.current, r.last, v.left = c, *c.address.Load(), slices.Delete(v.left, i, i+1)
	}
}
