package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func fileWithText(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// littleEndian encodes ASCII text as UTF-16, without a byte order mark.
func littleEndian(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }

func TestUTF16WithoutAMarkIsNamed(t *testing.T) {
	const cause = "UTF-16 without a byte order mark; it must be text in UTF-8"
	_, err := Load(fileWithText(t, littleEndian("data = \"/x\"\n")))
	assert.ErrorContains(t, err, cause, "settings")
	_, err = LoadTable(fileWithText(t, littleEndian("1 10.0.0.1 1 2 3\n")))
	assert.ErrorContains(t, err, cause, "node table")
	_, _, _, err = Launch{}.LoadZooCfg(fileWithText(t, littleEndian("dataDir=/x\nclientPort=2181\n")))
	assert.ErrorContains(t, err, cause, "zoo.cfg")
	_, _, err = ReadClientLogin(fileWithText(t, littleEndian("Client {};\n")))
	assert.ErrorContains(t, err, cause, "JAAS")
	_, err = passwordFrom(fileWithText(t, littleEndian("secret\n")), "")
	assert.ErrorContains(t, err, cause, "password")
}

func TestPasswordFilesKeepInnerCarriageReturns(t *testing.T) {
	for text, want := range map[string]string{
		"secret\r\n":                            "secret",
		"secret\r":                              "secret",
		"\ufeffsecret\r\n":                      "secret",
		"\xff\xfe" + littleEndian("secret\r\n"): "secret",
		"sec\rret\n":                            "sec\rret",
	} {
		got, err := passwordFrom(fileWithText(t, text), "")
		require.NoError(t, err)
		assert.Equal(t, want, got, "%q", text)
	}
}

// TestAJAASFileMayHaveAnyBytes: ZooKeeper starts with such a file, and its other users can log in.
func TestAJAASFileMayHaveAnyBytes(t *testing.T) {
	text := "// f\xfcr Tests\nServer { " + digestLoginModule + " required user_bob=\"pässword\" user_jo=\"p\xe4ssword\"; };"
	login, err := readJAAS("jaas.conf", "Server", []byte(text), nil)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"bob": "pässword", "jo": "p\xe4ssword"}, login.users)
}
