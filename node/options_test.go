package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/snapshotrule"
)

func TestLongValuesDoNotRaiseChosenLimits(t *testing.T) {
	limit := func(o Options) snapshotrule.Log {
		o = o.WithDefaults()
		rule := snapshotrule.State{
			Settings: snapshotrule.Log{Records: int64(o.SnapshotRecords), Bytes: o.SnapshotBytes},
			Stretch:  o.snapshotStretch(100 << 30),
			Current:  snapshotrule.Tree{Nodes: 1000, Bytes: 700e6},
			Jitter:   snapshotrule.JitterMax,
		}
		return rule.Limit()
	}
	const records, bytes = snapshotrule.RecordsMax, 1 << 30
	require.Equal(t, snapshotrule.Log{Records: records, Bytes: bytes}, limit(Options{}))
	require.Equal(t, snapshotrule.Log{Records: 1000, Bytes: bytes}, limit(Options{SnapshotRecords: 1000}))
	require.Equal(t, snapshotrule.Log{Records: records, Bytes: 100e6}, limit(Options{SnapshotBytes: 100e6}))
	require.Equal(t, snapshotrule.Log{Records: snapshotrule.DefaultRecords, Bytes: bytes}, limit(Options{SnapshotRecordsSet: true}))
	require.Equal(t, snapshotrule.Log{Records: records, Bytes: snapshotrule.DefaultBytes}, limit(Options{SnapshotBytesSet: true}))
}
