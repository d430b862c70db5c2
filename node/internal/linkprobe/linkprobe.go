// Package linkprobe tracks whether a leader's voters could connect to each other, as they would have to if one of them
// became the next leader. It decides when to probe each of these links
// (design note "The next election is tried in advance").
//
// Contract: the package is pure, and only the event loop uses it. A link has at most one probe at a time. It counts as
// good unless its last probe has reported an obstacle.
package linkprobe

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// These are the intervals between two probes of a link, measured from start to start.
const (
	goodEvery    clock.Millis = 55_000 // the caller adds a few seconds
	blockedEvery clock.Millis = 9_000
	demandEvery  clock.Millis = 500 // a lower bound, because any client can demand probes
)

// obstaclesShown keeps the description short in a large cluster.
const obstaclesShown = 2

// Pair names two voters. If Candidate becomes the leader, Follower must connect to its leader_port.
type Pair struct{ Follower, Candidate zxid.ServerID }

// Link is what is known about a Pair.
type Link struct {
	Pair
	obstacle  string
	began     clock.Millis // when the last probe began
	running   bool
	demanded  bool // a caller waits for a probe that has not begun
	answering bool // a caller waits for the running probe
}

// FinishProbe ends the probe that Links.BeginDueProbes has begun. The argument says why the follower could not connect. It is "" if
// the follower has connected, or could not be asked.
func (l *Link) FinishProbe(obstacle string) {
	l.obstacle = obstacle
	l.running = false
	l.answering = false
}

// Blocked reports whether the last probe has failed.
func (l *Link) Blocked() bool { return l.obstacle != "" }

// AwaitsRequestedProbe reports whether a result is still awaited: either the link is new and has none yet, or its result comes from
// a probe that began before the last Links.RequestProbes.
func (l *Link) AwaitsRequestedProbe() bool { return l.demanded || l.answering }

func (l *Link) probeInterval() clock.Millis {
	switch {
	case l.demanded:
		return demandEvery
	case l.Blocked():
		return blockedEvery
	}
	return goodEvery
}

// Links has the links among a leader's voters. The zero value has none.
type Links struct {
	now    clock.Millis
	epoch  zxid.Epoch
	all    []*Link
	byPair map[Pair]*Link
}

// SetTrackedPairs sets the time, and the pairs that matter now. It forgets other pairs and earlier epochs, along with their
// running probes, so that a server is not blamed for having been down.
func (s *Links) SetTrackedPairs(now clock.Millis, epoch zxid.Epoch, pairs []Pair) {
	old := *s
	*s = Links{now: now, epoch: epoch, byPair: map[Pair]*Link{}}
	for _, pair := range pairs {
		l := old.byPair[pair]
		if l == nil || epoch != old.epoch {
			l = &Link{Pair: pair, began: now - demandEvery, demanded: true}
		}
		s.all = append(s.all, l)
		s.byPair[pair] = l
	}
}

// Of returns a link, or nil if the last SetTrackedPairs did not have it.
func (s *Links) Of(follower, candidate zxid.ServerID) *Link {
	return s.byPair[Pair{follower, candidate}]
}

// RequestProbes asks for a new probe of every link.
func (s *Links) RequestProbes() {
	for _, l := range s.all {
		l.demanded = true
	}
}

// BeginDueProbes returns the links that are due for a probe. The caller must probe each one, and then call its FinishProbe.
func (s *Links) BeginDueProbes() (due []*Link) {
	for _, l := range s.all {
		if l.running || s.now-l.began < l.probeInterval() {
			continue
		}
		l.began = s.now
		l.running = true
		l.answering = l.demanded
		l.demanded = false
		due = append(due, l)
	}
	return due
}

// DescribeBlocked describes the blocked links; "" for none.
func (s *Links) DescribeBlocked() string {
	var texts []string
	for _, l := range s.all {
		if l.Blocked() {
			texts = append(texts, fmt.Sprintf("server %d cannot connect to the leader_port of server %d %s", l.Follower, l.Candidate, l.obstacle))
		}
	}
	if len(texts) > obstaclesShown {
		texts = append(texts[:obstaclesShown], fmt.Sprintf("%d such connections fail in all", len(texts)))
	}
	return strings.Join(texts, "; ")
}
