package page

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestViewOfTheClusterNamesNoZnode(t *testing.T) {
	v := redactZnodePaths(diagnosis.Verdict{Findings: []diagnosis.Finding{
		diagnosis.Find(diagnosis.LargeZnode, "a request for /secret/a had 900000 bytes"),
		diagnosis.Find(diagnosis.LargeZnode, "a reply for /secret/b was refused"),
		diagnosis.Find(diagnosis.SlowDisk, "a sync took 2s"),
	}})
	require.Len(t, v.Findings, 2)
	require.NotContains(t, fmt.Sprint(v), "secret")
}
