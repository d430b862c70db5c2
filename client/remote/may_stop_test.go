package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestMayStopWarnsOfACertificateThatItCannotVerify(t *testing.T) {
	untrusted := diagnosis.Find(diagnosis.TLSFailed, "unknown authority")
	down := diagnosis.Find(diagnosis.ServerDown, "connection refused")
	check := StopCheck{Servers: []diagnosis.Server{
		{ID: 1, Role: diagnosis.Unknown, Failure: &untrusted},
		{ID: 2, Role: diagnosis.Down, Failure: &down},
	}}
	require.Contains(t, check.restartRisks(t.Context(), 1)[0].Text, "unknown authority")
	require.Empty(t, check.restartRisks(t.Context(), 2))
}
