package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestFullDisksPreventFormat3(t *testing.T) {
	member := func(number uint32, code diagnosis.Code) diagnosis.Server {
		return diagnosis.Server{ID: number, Self: &diagnosis.Self{Observations: []diagnosis.Observation{{Code: code}}}}
	}
	report := FormatReport{Obstacles: []string{"the disk of server 1 is full"}}
	report.addFullDisks([]diagnosis.Server{
		member(1, diagnosis.DiskFull),
		member(2, diagnosis.DiskFull),
		member(3, diagnosis.SlowDisk),
		{ID: 4},
	})
	require.EqualError(t, report.Refusal(), "format 3 was not turned on: the disk of server 1 is full; the disk of server 2 is full")
}
