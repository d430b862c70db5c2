package standin

import (
	"cmp"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Vote is what servers tell each other on ZooKeeper's election port.
type Vote struct {
	State  VoteState
	Leader zxid.ServerID
	Zxid   int64 // the leader's last transaction
	Round  int64
	Epoch  int64 // the leader's current epoch
}

// The states.
const (
	VoteLooking   = zookeeper.Looking
	VoteFollowing = zookeeper.Following
	VoteLeading   = zookeeper.Leading
	VoteObserving = zookeeper.Observing
)

const (
	// voteCollectionTime is how long a server collects votes before it sends its own. The wait makes it less likely
	// that the server must change its vote, which would make all ZooKeepers wait longer.
	voteCollectionTime clock.Millis = 100
	// joinAfter is how long a ZooKeeper waits for better votes before it leads.
	joinAfter clock.Millis = 200
	// retryAfter is the time between two connections to a ZooKeeper.
	retryAfter clock.Millis = 100
	// replyTimeout is how long a ZooKeeper has to say that it leads, before stand-ins bootstrap a cluster without it.
	replyTimeout clock.Millis = 300
	// voteTTL is how long a vote counts. ZooKeepers repeat theirs when they are asked, which is once a second.
	voteTTL clock.Millis = 3500
)

// receivedVote is a vote of a ZooKeeper, and when it came.
type receivedVote struct {
	Vote
	at clock.Millis
}

// Question returns a vote that every ZooKeeper answers with its own vote, and that no ZooKeeper counts. It is the first
// vote on each connection, because a ZooKeeper that is not looking for a leader answers no other vote.
func Question(self zxid.ServerID) Vote {
	return Vote{State: VoteLooking, Leader: self, Zxid: -1, Epoch: -1}
}

func (c *Core) question() Vote { return Question(c.options.Self) }

// Vote returns the vote to send to the ZooKeepers. The caller sends it on a new connection, after each change, and once
// a second while this server is looking for a leader. While this server is not looking, the caller also sends it in
// reply to each ZooKeeper that is.
func (c *Core) Vote() Vote { return c.vote }

// HearVote handles the vote of a ZooKeeper.
func (c *Core) HearVote(from zxid.ServerID, v Vote) {
	c.votes[from], c.ranZooKeeper[from] = receivedVote{v, c.now}, true
	c.act()
}

// LostVoter reports that the connection to a ZooKeeper's election port has ended.
func (c *Core) LostVoter(from zxid.ServerID) {
	delete(c.votes, from)
	c.ranZooKeeper[from] = false
	c.act()
}

// seekZooKeeperLeader looks for a ZooKeeper to follow, and reports whether this server has one, or may have one soon.
func (c *Core) seekZooKeeperLeader() bool {
	vote := c.leaderVote()
	// An observer can follow only a ZooKeeper that already leads, because only voters borrow a stand-in's history.
	if !c.isVoter(c.options.Self) && (vote.Leader == 0 || c.peers[vote.Leader] != nil) {
		c.link = nil
		return false
	}
	if vote.Leader != 0 {
		c.vote = c.question()
		c.connect(vote)
		return true
	}
	if !c.outdated && c.quorum(isLooking) { // stand-ins need no ZooKeeper (rule found-without-zookeepers)
		c.vote, c.link = c.question(), nil
		return false
	}
	if vote = c.elect(); vote.Leader == 0 {
		c.vote, c.link = c.question(), nil
		return true
	}
	if vote != c.vote {
		c.vote, c.votedAt = vote, c.now
	}
	switch {
	case vote.Leader == c.options.Self:
		c.offerHistory()
	case c.peers[vote.Leader] == nil && c.now-c.votedAt >= joinAfter:
		c.connect(vote)
	}
	return true
}

// leaderVote returns the vote of a server that leads ZooKeepers already, or the zero Vote if there is none.
func (c *Core) leaderVote() Vote {
	for _, m := range c.options.Members {
		if s := c.peers[m.ID]; s != nil {
			if s.Role == Lending && !c.self.Disk.newer(&s.Disk) {
				return Vote{State: VoteLeading, Leader: m.ID}
			}
		} else if v, ok := c.votes[m.ID]; ok && m.Voter && v.State == VoteLeading && v.Leader == m.ID && c.now-v.at < voteTTL {
			return v.Vote
		}
	}
	return Vote{}
}

// elect returns the vote for the best server that could lead, or the zero Vote if there is none yet. A ZooKeeper
// qualifies only if its history is at least as new as this server's. If no ZooKeeper qualifies, the vote goes to the
// newest stand-in, which then lends its history.
func (c *Core) elect() (best Vote) {
	if c.now-c.lookingSince < voteCollectionTime {
		return best
	}
	own, round := c.candidacy(c.options.Self, &c.self), int64(1)
	for _, m := range c.options.Members {
		v, ok := c.votes[m.ID]
		if !ok || !m.Voter || v.State != VoteLooking || c.now-v.at > voteTTL {
			continue
		}
		round = max(round, v.Round)
		if c.peers[v.Leader] != nil || v.Leader == c.options.Self {
			continue
		}
		if (v.Epoch > own.Epoch || v.Epoch == own.Epoch && v.Zxid >= own.Zxid) &&
			(best.Leader == 0 || v.compare(&best, c.options.Numbering) > 0) {
			best = v.Vote
		}
	}
	tooEarly := c.now-c.lookingSince < replyTimeout
	looks := func(v Vote) bool { return v.State == VoteLooking }
	if best.Leader != 0 || c.outdated || tooEarly || !c.hasLookingMajority(looks) {
		return best
	}
	// A ZooKeeper cannot store a bootstrap record, so a server that has one cannot lend its history, and waits for
	// stand-ins.
	if c.self.Disk.Founding == nil {
		best = own
	}
	for _, m := range c.options.Members {
		if s := c.peers[m.ID]; s != nil && m.Voter && s.Role == Looking && s.Disk.Founding == nil {
			if v := c.candidacy(m.ID, s); best.Leader == 0 || v.compare(&best, c.options.Numbering) > 0 {
				best = v
			}
		}
	}
	best.Round = round
	return best
}

// candidacy returns the vote for a server with its own history.
func (c *Core) candidacy(id zxid.ServerID, s *Status) Vote {
	epoch, last := s.Disk.end()
	return Vote{Leader: id, Epoch: int64(epoch), Zxid: int64(last)}
}

// hasLookingMajority reports whether a majority is looking for a leader. A ZooKeeper counts only if the function
// 'matches' accepts its recent vote, and a stand-in only if it has no bootstrap record.
func (c *Core) hasLookingMajority(matches func(Vote) bool) bool {
	return c.quorum(func(id zxid.ServerID, s *Status) bool {
		if s != nil {
			return s.Role == Looking && s.Disk.Founding == nil
		}
		v, ok := c.votes[id]
		return ok && c.now-v.at < voteTTL && matches(v.Vote)
	})
}

// offerHistory begins to lend this server's history if it is elected.
func (c *Core) offerHistory() {
	vote := c.vote
	if c.now-c.votedAt < joinAfter || !c.hasLookingMajority(func(v Vote) bool { return v == vote }) {
		return
	}
	c.becomeLooking()
	c.self.Role, c.self.Leader = Lending, c.options.Self
	c.loan = &loan{lastProgressAt: c.now}
	c.vote = vote
	c.vote.State = VoteLeading
}

// isLooking reports whether a server is a stand-in that would help to bootstrap a cluster now.
func isLooking(_ zxid.ServerID, s *Status) bool {
	return s != nil && s.Role == Looking && s.Obstacle == ""
}

// compare orders votes as ZooKeeper does, and then by their rounds.
func (v *Vote) compare(o *Vote, n Numbering) int {
	return cmp.Or(cmp.Compare(v.Epoch, o.Epoch), cmp.Compare(v.Zxid, o.Zxid), cmp.Compare(n.Theirs(v.Leader), n.Theirs(o.Leader)),
		cmp.Compare(v.Round, o.Round))
}
