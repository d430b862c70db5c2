package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/server/internal/nodeoptions"
)

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}

// TestFlagTLSComesBeforeValidation combines the flag with settings that need a certificate, for a table with one row.
func TestFlagTLSComesBeforeValidation(t *testing.T) {
	ours, kubernetes := t.TempDir(), t.TempDir()
	writeFiles(t, ours, map[string]string{"server-1.pem": "", "ca.pem": "", "nodes.txt": "1 10.0.0.1 1 2 3"})
	writeFiles(t, kubernetes, map[string]string{"tls.crt": "", "tls.key": "", "ca.crt": ""})
	encrypts := func(c *config.Config) bool { return c.ServerTLS.Enabled && !c.ServerTLS.Unified }
	for _, test := range []struct {
		name, settings, warning string
		holds                   func(*config.Config) bool
	}{
		{"no settings", "", "", encrypts},
		{"a copy of the sample, which says enabled = false", string(config.Sample), "", encrypts},
		{"first step", "[server_tls]\nunified = true", "", func(c *config.Config) bool { return !c.ServerTLS.Enabled && c.ServerTLS.Unified }},
		{"second step", "[server_tls]\nunified = true\nenabled = true", "", func(c *config.Config) bool { return c.ServerTLS.Enabled }},
		{"unified as 0.5.0 accepted it", "[server_tls]\nunified = true\ncertificate = \"server-1.pem\"", "server_tls.certificate",
			func(c *config.Config) bool { return c.ServerTLS.Enabled && c.ServerTLS.Unified }},
		{"unknown ciphers", "[tls]\nciphers = [\"RC4\", \"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256\"]\n[server_tls]\nciphers = [\"DES\"]",
			"tls.ciphers: RC4", func(c *config.Config) bool { return len(c.TLS.Ciphers) == 1 && len(c.ServerTLS.Ciphers) == 0 }},
		{"clients by default", "", "", func(c *config.Config) bool { return c.TLS.RequiredRemotely && c.TLS.Clients == "want" }},
		{"plain clients", "[tls]\nunified = true\nclients = \"need\"", "", func(c *config.Config) bool {
			return !c.TLS.RequiredRemotely && c.TLS.Clients == "want"
		}},
		{"certificates", "tls.clients = \"need\"", "", func(c *config.Config) bool { return c.TLS.RequiredRemotely && c.TLS.Clients == "need" }},
		{"logins", `enforce_auth = ["x509"]`, "", func(c *config.Config) bool { return c.X509.Enabled }},
		{"required", "[tls]\nrequired = true\nclients = \"need\"\nversion_min = \"1.3\"", "", func(c *config.Config) bool {
			return c.TLS.Required && c.TLS.Clients == "need" && c.TLS.VersionMin == "1.3"
		}},
		{"passwords of files that were removed", "[tls]\npassword_file = \"a\"\n[server_tls]\ntrusted_password_file = \"b\"", "", encrypts},
		{"other files", "[tls]\ntrusted = \"other.pem\"", "tls.trusted = other.pem", encrypts},
	} {
		for dir, want := range map[string]string{ours: "server-1.pem", kubernetes: "tls.crt"} {
			writeFiles(t, ours, map[string]string{"server.toml": test.settings})
			p, err := Resolve(Flags{ID: 1, Nodes: filepath.Join(ours, "nodes.txt"), Settings: filepath.Join(ours, "server.toml"), TLS: dir})
			if err != nil {
				t.Errorf("%s: %v", test.name, err)
				continue
			}
			c := p.Config
			if !test.holds(c) || c.TLS.Certificate != filepath.Join(dir, want) || c.ServerTLS.Certificate != c.TLS.Certificate {
				t.Errorf("%s: got %+v and %+v", test.name, c.TLS, c.ServerTLS)
			}
			if test.warning != "" && !strings.Contains(p.Warnings.Error(), test.warning) {
				t.Errorf("%s: the warnings are %v", test.name, p.Warnings)
			}
		}
	}
}

// TestFlagTLSEncryptsWithUnifiedAndFiles: with these settings, 0.5.0 used TLS to connect to other servers.
func TestFlagTLSEncryptsWithUnifiedAndFiles(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "server-1.pem", Name: "1", Hosts: []string{"127.0.0.1"}}}))
	writeFiles(t, dir, map[string]string{
		"secret":      strings.Repeat("5", 64),
		"myid":        "1",
		"nodes.txt":   "1 127.0.0.1 1 2 3\n2 127.0.0.1 4 5 6",
		"server.toml": "id = 1\nnodes = \"nodes.txt\"\n[server_tls]\nunified = true\nsecret_file = \"secret\"",
		"zoo.cfg": "dataDir=" + dir + "\nclientPort=3\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:4:5\n" +
			"portUnification=true\nssl.quorum.keyStore.location=server-1.pem\nssl.quorum.trustStore.location=ca.pem",
	})
	for _, f := range []Flags{
		{Settings: filepath.Join(dir, "server.toml"), TLS: filepath.Join(dir, "secret")},
		{ZooCfg: filepath.Join(dir, "zoo.cfg"), TLS: dir},
	} {
		p, err := Resolve(f)
		require.NoError(t, err)
		if o, err := newProcess(p).loadNodeOptions(zerolog.Nop()); err != nil || o.DialPeer == nil {
			t.Errorf("%s connects to other servers without TLS: %v", f.Settings+f.ZooCfg, err)
		}
	}
}

// TestWarningsDuringTheSwitchToTLS: the ports for servers are open until the last step, which is easy to forget.
func TestWarningsDuringTheSwitchToTLS(t *testing.T) {
	dir := t.TempDir()
	for settings, warns := range map[string]bool{"unified = true": true, "unified = true\nenabled = true": true, "enabled = true": false} {
		writeFiles(t, dir, map[string]string{"secret": strings.Repeat("5", 64), "nodes.txt": "1 10.0.0.1 1 2 3",
			"server.toml": "id = 1\nnodes = \"nodes.txt\"\n[server_tls]\n" + settings})
		p, err := Resolve(Flags{Settings: filepath.Join(dir, "server.toml"), TLS: filepath.Join(dir, "secret")})
		require.NoError(t, err)
		var log strings.Builder
		if _, err := newProcess(p).loadNodeOptions(zerolog.New(&log)); err != nil || strings.Contains(log.String(), "any program") != warns {
			t.Errorf("%q: got %v, and the log %q", settings, err, log.String())
		}
	}
}

func TestZooCfgCanKeepPlainClientsWithTheFlag(t *testing.T) {
	dir := t.TempDir()
	for line, needsTLS := range map[string]bool{"": true, "client.portUnification=true": false} {
		writeFiles(t, dir, map[string]string{"server-1.pem": "", "ca.pem": "", "zoo.cfg": "dataDir=" + dir + "\nclientPort=3\n" + line})
		p, err := Resolve(Flags{ZooCfg: filepath.Join(dir, "zoo.cfg"), TLS: dir})
		require.NoError(t, err)
		require.Equal(t, needsTLS, nodeoptions.ClientRules(p.Config).TLS, line)
		require.Empty(t, p.Warnings)
	}
}
