package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

// TestLogWithoutItsDataDirectory: the operator has emptied dataDir for a new start, or its disk is not mounted.
func TestLogWithoutItsDataDirectory(t *testing.T) {
	c := config.Defaults()
	c.Data, c.DataLogDir = t.TempDir(), t.TempDir()
	own := filepath.Join(c.DataLogDir, "zabkeeper")
	require.NoError(t, errors.Join(os.MkdirAll(own+"/log", 0o750), os.WriteFile(own+"/log/log.0000000100000000", nil, 0o600)))
	if _, err := setUpLog(c); err == nil || !strings.Contains(err.Error(), "move the content of "+c.DataLogDir+" away") {
		t.Fatalf("got %v, want a refusal that names dataLogDir", err)
	}
	require.NoError(t, os.RemoveAll(own))
	lock, err := setUpLog(c)
	if err != nil {
		t.Fatalf("after following the advice: %v", err)
	}
	_ = lock.Close()
}
