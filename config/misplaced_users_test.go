package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSettingsAmongUsers(t *testing.T) {
	const users = "[sasl.users]\napp = 'pw'\n"
	for name, c := range map[string]struct {
		text, included string
		logins, warned []string
		refused        string
	}{
		"an underscore":    {text: users + "access_file = 'hidden'", refused: "access_file"},
		"include":          {text: users + "include = 'hidden'", refused: "include"},
		"a duration":       {text: users + "handshake_timeout = 'hidden'", refused: "handshake_timeout"},
		"a plausible name": {text: users + "data = 'hidden'", logins: []string{"app", "data"}, warned: []string{"data"}},
		"the only user":    {text: "enforce_auth = ['sasl']\n[sasl.users]\nhttp_address = 'hidden'", refused: "http_address"},
		"an old password":  {text: users + "[sasl.old_passwords]\naccess_file = 'hidden'", refused: "access_file"},
		"an odd header":    {text: "[ sasl . \"users\" ] # all\r\n'access_file' = 'hidden'\r\n", refused: "access_file"},
		"an included file": {text: "include = 'more.toml'\n" + users, included: "[sasl.users]\naccess_file = 'hidden'",
			refused: "access_file"},

		"a section's name": {text: users + "admin = 'pw'", logins: []string{"admin", "app"}},
		"a number's name":  {text: users + "id = 'pw'", logins: []string{"app", "id"}},
		"an inline table":  {text: "[sasl]\nusers = {access_file = 'pw'}", logins: []string{"access_file"}},
		"dotted keys":      {text: "sasl.users.access_file = 'pw'", logins: []string{"access_file"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.WriteFile(filepath.Join(dir, "server.toml"), []byte(c.text), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(dir, "more.toml"), []byte(c.included), 0o600))
			loaded, err := Load(filepath.Join(dir, "server.toml"))
			if c.refused != "" {
				require.ErrorContains(t, err, "move "+c.refused+" above the first [section]")
				require.NotContains(t, err.Error(), "hidden")
				return
			}
			require.NoError(t, err)
			require.True(t, loaded.SASL.Known())
			require.Equal(t, c.logins, slices.Sorted(maps.Keys(loaded.SASL.Passwords())))
			require.Empty(t, loaded.SASL.OldPasswords)
			var warned []string
			for _, warning := range loaded.SASL.MisplacedSettings() {
				warned = append(warned, warning.Value)
				require.Positive(t, warning.Line)
				require.Contains(t, warning.Fix, "above the first [section]")
				require.NotContains(t, warning.String(), "hidden")
			}
			require.Equal(t, c.warned, warned)
		})
	}
}
