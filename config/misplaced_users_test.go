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
	}{
		"an underscore":    {text: users + "access_file = 'hidden'", logins: []string{"app"}, warned: []string{"access_file"}},
		"include":          {text: users + "include = 'hidden'", logins: []string{"app"}, warned: []string{"include"}},
		"a duration":       {text: users + "handshake_timeout = 'hidden'", logins: []string{"app"}, warned: []string{"handshake_timeout"}},
		"a plausible name": {text: users + "data = 'hidden'", logins: []string{"app", "data"}, warned: []string{"data"}},
		"the only user":    {text: "enforce_auth = ['sasl']\n[sasl.users]\nhttp_address = 'hidden'", warned: []string{"http_address"}},
		"an old password":  {text: users + "[sasl.old_passwords]\naccess_file = 'hidden'", logins: []string{"app"}, warned: []string{"access_file"}},
		"an odd header":    {text: "[ sasl . \"users\" ] # all\r\n'access_file' = 'hidden'\r\n", warned: []string{"access_file"}},
		"an included file": {text: "include = 'more.toml'\n" + users, included: "[sasl.users]\naccess_file = 'hidden'",
			logins: []string{"app"}, warned: []string{"access_file"}},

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
