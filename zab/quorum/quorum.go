// Package quorum decides whether enough voters agree, also while one configuration replaces another.
//
// A quorum is more than half of the votes. Voters may be in groups, such as data centres: then it is
// more than half of the votes in more than half of the groups. Any two quorums share a voter, and the
// whole protocol rests on that.
package quorum

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Vote says how much a voter's agreement counts. The zero value is one vote, without a group.
type Vote struct {
	Weight uint16 // number of votes; 0 means 1
	Group  uint16
}

func (v Vote) count() int { return max(1, int(v.Weight)) }

// Equal reports whether two votes count the same.
func (v Vote) Equal(o Vote) bool { return v.count() == o.count() && v.Group == o.Group }

// Voter is a server with its vote.
type Voter struct {
	ID zxid.ServerID
	Vote
}

// Count adds up votes. The zero value is ready to use.
type Count struct {
	first  group
	others []group // allocated only where there are several groups
}

type group struct {
	number   uint16
	yes, all int
}

// Add counts a voter that agrees or does not.
func (c *Count) Add(v Vote, yes bool) {
	g := &c.first
	if g.all > 0 && g.number != v.Group {
		i := slices.IndexFunc(c.others, func(o group) bool { return o.number == v.Group })
		if i < 0 {
			i = len(c.others)
			c.others = append(c.others, group{})
		}
		g = &c.others[i]
	}
	weight := v.count()
	g.number = v.Group
	g.all += weight
	if yes {
		g.yes += weight
	}
}

// Quorum reports whether the voters that agree are a quorum of all the voters that were added.
func (c *Count) Quorum() bool {
	agree := 0
	if c.first.agrees() {
		agree++
	}
	for i := range c.others {
		if c.others[i].agrees() {
			agree++
		}
	}
	return agree > (1+len(c.others))/2
}

func (g *group) agrees() bool { return g.yes > g.all/2 }

// Joint returns the last committed record during a change of the members. The argument 'change' is the record with the
// new configuration. Earlier records need a quorum of the old voters; that record and later ones need quorums of both
// the old and the new voters (rule two-majorities). The argument 'before' is the position that a quorum of the old
// voters has reached, and 'after' is the position that a quorum of the new voters has reached.
func Joint(before, after, change zxid.Zxid) zxid.Zxid {
	switch {
	case before < change:
		return before
	case after < change:
		return change - 1
	}
	return min(before, after)
}
