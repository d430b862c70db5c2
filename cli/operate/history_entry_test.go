package operate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistoryMarksStepsThatChangedNothing(t *testing.T) {
	skipped := historyDetails{Path: "/a", Skipped: true}
	alone := historyEntry{Op: "tryRemove", Session: "0x1", historyDetails: skipped}
	require.Contains(t, alone.line(true, new(historyFilter)), ` skipped="/a"`)

	multi := historyEntry{
		Op:      "multi",
		Session: "0x1",
		Ops: []historyStep{
			{Op: "tryRemove", historyDetails: skipped},
			{Op: "tryRemove", historyDetails: historyDetails{Path: "/b"}},
		},
	}
	require.Regexp(t, ` tryRemove="/a" skipped="/a" tryRemove="/b"$`, multi.line(true, new(historyFilter)))
}
