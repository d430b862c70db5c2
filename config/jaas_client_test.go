package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadClientLogin(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	const other = `KafkaServer { Plain required username="broker" password="${unknown}"; };`
	for text, problem := range map[string]string{
		other + `Client { Digest required username="anna" password="secret"; };`: "",
		`Client { Digest required password="${pw}"; };`:                          "write the value itself",
		other: "no section Client",
		`Client { Digest required username="anna"; };`:      "a username and a password",
		`Client { Digest required password="secret`:         "closing quote",
		`Client { ` + kerberosLoginModule + ` required; };`: "Kerberos",
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		user, password, err := ReadClientLogin(file)
		if problem == "" {
			require.NoError(t, err)
			require.Equal(t, "anna:secret", user+":"+password)
			continue
		}
		require.ErrorContains(t, err, problem)
		require.NotContains(t, err.Error(), "secret")
		require.NotContains(t, err.Error(), "with -D", "no property is read")
	}
}
