package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestLastToServe(t *testing.T) {
	type replies = []*wire.ServerStatus
	members := []wire.EnsembleServer{{Number: 1}, {Number: 2}, {Number: 3}}
	serves := func(n uint32) *wire.ServerStatus { return &wire.ServerStatus{Number: n, Serving: true} }
	omits := func(n uint32) *wire.ServerStatus { return &wire.ServerStatus{Number: n, Omits: true} }
	leader := func(second, third wire.StopVerdict) *wire.ServerStatus {
		second.Number, third.Number = 2, 3
		return &wire.ServerStatus{Number: 1, Serving: true, Margin: &wire.Margin{Servers: []wire.StopVerdict{{Number: 1}, second, third}},
			Followers: []wire.FollowerStatus{{Number: 2, UpToDate: true}, {Number: 3, UpToDate: true}}}
	}
	healthy, omitting, down := wire.StopVerdict{}, wire.StopVerdict{Omits: true}, wire.StopVerdict{Doubt: "is not connected"}
	for name, test := range map[string]struct {
		replies replies
		leaving []uint32
		want    uint32
	}{
		"the last one":                 {replies{serves(1), omits(2), omits(3)}, []uint32{1}, 1},
		"the last two":                 {replies{serves(1), serves(2), omits(3)}, []uint32{1, 2}, 2},
		"one of two":                   {replies{serves(1), serves(2), omits(3)}, []uint32{1}, 0},
		"one that omits":               {replies{serves(1), omits(2), omits(3)}, []uint32{2}, 0},
		"none serves":                  {replies{omits(1), omits(2), omits(3)}, []uint32{1}, 0},
		"only the leader knows":        {replies{leader(omitting, down)}, []uint32{1}, 1},
		"the leader has not heard":     {replies{leader(healthy, healthy), omits(2), omits(3)}, []uint32{1}, 1},
		"the leader vouches for one":   {replies{leader(omitting, healthy)}, []uint32{1}, 0},
		"nothing is known of one":      {replies{serves(1), omits(2)}, []uint32{1}, 0},
		"the quorum is another matter": {replies{leader(down, down)}, []uint32{1}, 0},
	} {
		require.Equal(t, test.want, lastToServe(members, test.replies, test.leaving...), name)
	}
}
