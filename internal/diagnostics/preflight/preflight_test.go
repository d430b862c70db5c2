package preflight

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestSchemes(t *testing.T) {
	d := Demands{Schemes: map[string]string{"world": "/", "sasl": "/kafka", "own": "/plugin"}}
	require.Len(t, d.Warnings(0, diagnosis.Limits{}), 1)
	require.Equal(t, "/kafka", d.Warnings(0, diagnosis.Limits{DisabledSchemes: []string{"sasl"}})[1].Path)
}
