package zab

import "testing"

func TestNewDirectoryVotesOnlyAtTheVotersAddress(t *testing.T) {
	s, atAddress := servingLeader(t), false
	s.opt.AtAddress = func(*Member, Incarnation) bool { return atAddress }
	const link = 9
	emptied := Incarnation{9}
	s.LinkDown(2)
	s.LinkUp(link, 2, emptied)
	s.Step(link, &Message{Kind: FollowerInfo, Blank: true})
	s.run()
	s.Step(link, &Message{Kind: AckEpoch, Epoch: 3, Seq: s.lead.link(link).offer, Vote: true})
	s.run()
	s.acknowledgeFrom(s.Committed(), link)
	for _, atAddress = range []bool{false, true} {
		s.review()
		if got := s.members.newest().countsVote(2, emptied); got != atAddress {
			t.Errorf("it is at the address: %v; it gets the vote: %v", atAddress, got)
		}
	}
}
