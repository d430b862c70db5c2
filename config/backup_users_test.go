package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDigestOfABackupUserIsNotShown(t *testing.T) {
	users := []string{"sasl:nightly", "digest:backup:HASH"}
	s := describe("backup_users", users)
	require.Equal(t, `["digest:backup:(secret)", "sasl:nightly"]`, s.Value)
	require.Contains(t, s.Hidden, "HASH")
	require.Equal(t, "digest:backup:HASH", users[1])
}
