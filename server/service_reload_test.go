package server

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

func TestReloadTriesUnreadableFilesAgain(t *testing.T) {
	const settings = "include = 'more.toml'\naccess_file = 'access.toml'\n[sasl]\njaas_file = 'jaas.conf'\n"
	const jaas = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="pw"; };`
	for _, name := range []string{"server.toml", "more.toml", "access.toml", "jaas.conf", "logs"} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "jaas.conf"), []byte(jaas), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "more.toml"), nil, 0o600))
		require.NoError(t, os.Mkdir(filepath.Join(dir, "logs"), 0o700))
		plan, err := Resolve(writeSettings(t, dir, settings, rulesForA))
		require.NoError(t, err)
		p := newProcess(plan)
		_, err = p.loadPolicyOnce(zerolog.Nop())
		require.NoError(t, err)
		var log bytes.Buffer
		r := newReloader(p, zerolog.New(&log))
		r.file = &logFile{path: filepath.Join(dir, "logs", "server.log")}

		file := filepath.Join(dir, name)
		require.NoError(t, os.Rename(file, file+".away"))
		r.reload()
		r.retryUnopenedFiles()
		require.NoError(t, os.Rename(file+".away", file))
		r.retryUnopenedFiles()
		r.retryUnopenedFiles()
		require.Equal(t, 1, strings.Count(log.String(), `"level":"error"`), "%s: %s", name, &log)
		require.Equal(t, 1, strings.Count(log.String(), "settings reloaded"), "%s: %s", name, &log)
		require.Zero(t, r.unappliedState(), name)
		require.NoError(t, r.file.f.Close())
	}
}

func TestJSONLogEscapesControlCharacters(t *testing.T) {
	var out bytes.Buffer
	log, err := NewLogger(&config.Log{Level: zerolog.GlobalLevel().String(), Format: "json"}, false, &out)
	require.NoError(t, err)
	log.Error().Str("scheme", "a\u009b\u202e").Send()
	require.Contains(t, out.String(), `"a\u009b\u202e"`)
}
