package operate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestHistoryMarksStepsThatChangedNothing(t *testing.T) {
	skipped := backup.HistoryDetails{Path: "/a", Skipped: true}
	alone := backup.HistoryEntry{Op: "tryRemove", Session: "0x1", HistoryDetails: skipped}
	require.Contains(t, historyLine(&alone, true, false, new(backup.HistoryFilter)), ` skipped="/a"`)

	multi := backup.HistoryEntry{
		Op:      "multi",
		Session: "0x1",
		Ops: []backup.HistoryStep{
			{Op: "tryRemove", HistoryDetails: skipped},
			{Op: "tryRemove", Path: "/b"},
		},
	}
	require.Regexp(t, ` tryRemove="/a" skipped="/a" tryRemove="/b"$`, historyLine(&multi, true, false, new(backup.HistoryFilter)))
}

func TestHistoryShowsValuesOnRequest(t *testing.T) {
	long := strings.Repeat("a", valueBytesShown-1)
	e := &backup.HistoryEntry{Op: "multi", Session: "0x1", Ops: []backup.HistoryStep{
		{Op: "create", Path: "/a", Data: []byte("two\nlines\x1b")},
		{Op: "setData", Path: "/b", Code: wire.OpSetData},
		{Op: "setData", Path: "/c", Data: []byte(long + "äöü")},
		{Op: "delete", Path: "/d"},
	}}
	want := `create="/a" value="two\nlines\x1b" setData="/b" value="" setData="/c" value="` + long + `"... bytes=85 delete="/d"`
	require.True(t, strings.HasSuffix(historyLine(e, true, true, &backup.HistoryFilter{}), want), historyLine(e, true, true, &backup.HistoryFilter{}))
	require.NotContains(t, historyLine(e, true, false, &backup.HistoryFilter{}), "value")
}
