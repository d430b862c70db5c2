package server

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestFileCheckIsCurrentAndLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mistake error
		readings := 0
		c := &fileCheck{log: zerolog.Nop(), read: func() error { readings++; return mistake }}
		require.Equal(t, diagnosis.FilesUsable, c.awaitFreshResult())
		mistake = errors.New("a typo")
		var callers sync.WaitGroup
		for range 100 {
			callers.Go(func() { assert.Equal(t, diagnosis.FilesMistake, c.awaitFreshResult()) })
		}
		callers.Wait()
		require.Equal(t, 2, readings)

		hang := make(chan struct{})
		defer close(hang)
		c.read = func() error { <-hang; return nil }
		require.Equal(t, diagnosis.FilesUnread, c.awaitFreshResult())
	})
}

func TestFileCheckSeesALogThatCannotBeOpened(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{"server.toml": "data = 'data'"})
	n, r := openGuarded(t, Flags{Settings: "server.toml"})
	defer func() { require.NoError(t, n.Close()) }()
	for _, key := range []string{"log.file", "audit_log"} {
		writeFiles(t, ".", map[string]string{"server.toml": "data = 'data'\n" + key + " = 'data'"})
		require.ErrorContains(t, r.plan.checkFilesAllowRestart(), errIsFolder.Error())
		writeFiles(t, ".", map[string]string{"server.toml": "data = 'data'\n" + key + " = 'data/new.log'"})
		require.NoError(t, r.plan.checkFilesAllowRestart())
		require.NoFileExists(t, "data/new.log")
	}
}
