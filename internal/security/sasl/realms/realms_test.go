package realms

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAMarkOrANewDirectoryAllowsTheDefault(t *testing.T) {
	dir := t.TempDir()
	require.True(t, WasMapped(dir, true))
	require.False(t, WasMapped(dir, false))
	require.NoError(t, MarkMapped(dir))
	require.True(t, WasMapped(dir, false))
	require.NoError(t, os.WriteFile(filepath.Join(dir, unmappedFile), nil, 0o600))
	require.False(t, WasMapped(dir, false))
	require.False(t, WasMapped(dir, true))
}

func TestTheDefaultJoinsOnlyAClusterWithTheSameRights(t *testing.T) {
	for leaders := range Both + 2 {
		require.Equal(t, leaders == Mapped, Settings{HasRules: true, Renames: true, ByDefault: true}.MayJoin(leaders))
		require.Equal(t, leaders == Mapped || leaders == Both, Settings{HasRules: true, ByDefault: true}.MayJoin(leaders))
		require.True(t, Settings{HasRules: true, Renames: true}.MayJoin(leaders), "an operator has chosen")
		require.True(t, Settings{ByDefault: true}.MayJoin(leaders), "without Kerberos")
	}
}
