package operate

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
)

func TestNoComparisonWaitsForAFrozenServer(t *testing.T) {
	self := new(diagnosis.Self)
	self.Members = slices.Grow(self.Members, 2)[:2]
	for _, isFrozen := range []bool{true, false} {
		silent := diagnosis.Server{Role: diagnosis.Down, Failure: new(diagnosis.Find(diagnosis.NoAnswer, "")), NoConnection: !isFrozen}
		var source statusSource
		source.withOperatorsFacts(t.Context(), []diagnosis.Server{{Role: role.Leader, Self: self, Advertised: true}, silent})
		require.Equal(t, isFrozen, source.compared.at.IsZero())
	}
}
