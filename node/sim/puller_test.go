package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

func TestBackupsGetOnlyCommittedData(t *testing.T) {
	longtests.Mark(t)
	var records, snapshots int
	for i := range max(4, *seedsFlag/8) {
		r := Run(uint64(8*i+2), Options{Mode: Safety})
		report(t, r)
		records, snapshots = records+r.pulledRecords, snapshots+r.pulledSnapshots
	}
	t.Logf("%d records and %d snapshots", records, snapshots)
	require.Positive(t, records)
	require.Positive(t, snapshots)
}
