package diskspace

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhichRefusalsTheLimitExplains(t *testing.T) {
	for _, test := range []struct {
		disks, memory, tree int64
		want                bool
	}{
		{0, 0, 100, false},
		{0, 200, 100, false},
		{100, 0, 100, true},
		{100, 101, 100, true},
		{100, 100, 100, false},
		{100, 0, 50, true},
		{100, 0, 49, false}, // the leader must have less memory than this server
	} {
		var l TreeLimit
		l.Set(test.disks)
		require.Equal(t, test.want, l.IsLikelyCauseOfRefusal(test.tree, test.memory), "%+v", test)
	}
}

func TestFill(t *testing.T) {
	var l TreeLimit
	require.Zero(t, l.UsedFraction(100))
	l.Set(400)
	require.EqualValues(t, Full/4, l.UsedFraction(100))
	require.EqualValues(t, 2*Full, l.UsedFraction(800))
}
