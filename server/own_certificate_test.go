package server

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

func TestKeysOfAServerApplyToTheProcessUnlessIsolated(t *testing.T) {
	before := client.DefaultDialer
	t.Cleanup(func() { client.DefaultDialer = before })
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "1", Hosts: []string{"a"}}}))
	writeFiles(t, dir, map[string]string{"server.toml": "[tls]\nrequired = true\ncertificate = 'own.pem'\ntrusted = 'ca.pem'\n"})
	for _, isolated := range []bool{true, false} {
		client.DefaultDialer = nil
		f := Flags{Isolated: isolated}
		require.NoError(t, f.UseKeysOf("", filepath.Join(dir, "server.toml"), []string{"a:2181"}, false))
		require.NotNil(t, f.ownKeys)
		require.Equal(t, isolated, client.DefaultDialer == nil)
	}
}
