package digests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type servers = []zxid.ServerID

// Servers 1 to 3 vote. A letter is a server's digest, and a dash means no answer.
func TestWhoIsBlamed(t *testing.T) {
	for answers, want := range map[string]*Mismatch{
		"aaaaa": nil,
		"a-a--": nil,
		"-----": nil,
		"baa--": {7, servers{2, 3}, servers{1}},
		"aa-ab": {7, servers{1, 2, 4}, servers{5}},
		"aabbb": {7, servers{1, 2}, servers{3, 4, 5}},
		"ab-aa": {7, nil, servers{1, 2, 4, 5}},
		"abc--": {7, nil, servers{1, 2, 3}},
	} {
		round := NewRound(7, servers{1, 2, 3, 4, 5}, servers{1, 2, 3})
		for i, digest := range answers {
			if digest != '-' {
				round.Add(zxid.ServerID(i+1), 7, uint64(digest))
			}
		}
		require.Equal(t, want, round.Mismatch(), answers)
		if want == nil {
			continue
		}
		encoded := want.AppendEncoded(nil)
		require.Equal(t, want, DecodeMismatch(7, encoded))
		for length := range encoded {
			require.Nil(t, DecodeMismatch(7, encoded[:length]))
		}
	}
}

func TestHalfOfTheVotersAreNoMajority(t *testing.T) {
	voters := servers{1, 2, 3, 4}
	round := NewRound(7, voters, voters)
	round.Add(1, 7, 'a')
	round.Add(2, 7, 'a')
	round.Add(3, 7, 'b')
	require.Equal(t, &Mismatch{At: 7, Suspects: servers{1, 2, 3}}, round.Mismatch())
}

func TestOnlyAnswersToTheQuestionCount(t *testing.T) {
	round := NewRound(7, servers{1, 2}, servers{1, 2, 3})
	round.Add(1, 7, 'a')
	round.Add(1, 7, 'b')
	round.Add(2, 6, 'b')
	round.Add(3, 7, 'b')
	require.False(t, round.Complete())
	round.Add(2, 7, 'a')
	require.True(t, round.Complete())
	require.Nil(t, round.Mismatch())
}
