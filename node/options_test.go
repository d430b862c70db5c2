package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/snapshotrule"
)

func TestLongValuesDoNotRaiseChosenLimits(t *testing.T) {
	requireLimit := func(want snapshotrule.LogSize, o Options) {
		t.Helper()
		o = o.WithDefaults()
		rule := snapshotrule.State{
			Settings:      snapshotrule.LogSize{Records: int64(o.SnapshotRecords), Bytes: o.SnapshotBytes},
			RecordsChosen: o.hasCustomSnapshotRecords(),
			Stretch:       o.maxLogBetweenSnapshots(100 << 30),
			Current:       snapshotrule.TreeSize{Nodes: 2000, Bytes: 1500e6},
			Jitter:        snapshotrule.JitterMax,
		}
		require.False(t, rule.SnapshotDue(snapshotrule.LogSize{Records: want.Records - 1, Bytes: want.Bytes - 1}, want.Records-1))
		require.True(t, rule.SnapshotDue(snapshotrule.LogSize{Records: want.Records}, want.Records))
		require.True(t, rule.SnapshotDue(snapshotrule.LogSize{Bytes: want.Bytes}, 1))
	}
	const records, bytes = snapshotrule.RecordsMax, 1 << 30
	requireLimit(snapshotrule.LogSize{Records: records, Bytes: bytes}, Options{})
	requireLimit(snapshotrule.LogSize{Records: 1000, Bytes: bytes}, Options{SnapshotRecords: 1000})
	requireLimit(snapshotrule.LogSize{Records: records, Bytes: 100e6}, Options{SnapshotBytes: 100e6})
	requireLimit(snapshotrule.LogSize{Records: snapshotrule.DefaultRecords, Bytes: bytes}, Options{SnapshotRecordsSet: true})
	requireLimit(snapshotrule.LogSize{Records: records, Bytes: snapshotrule.DefaultBytes}, Options{SnapshotBytesSet: true})
}
