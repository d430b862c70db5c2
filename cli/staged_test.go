package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// stagedSite has settings in which ~ stands for the installed folder.
type stagedSite struct {
	*testing.T
	installed, staged string
}

func newStagedSite(t *testing.T) stagedSite {
	return stagedSite{t, filepath.Join(t.TempDir(), "etc"), t.TempDir()}
}

func (s stagedSite) write(dir, name, text string) {
	require.NoError(s, os.MkdirAll(dir, 0o700))
	text = strings.ReplaceAll(text, "~", filepath.ToSlash(s.installed))
	require.NoError(s, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// makeCertificates creates a new authority in the folder tls, and a certificate for server 1.
func (s stagedSite) makeCertificates(dir string) {
	status, _, stderr := run("", "cert", "--dir", filepath.Join(dir, "tls"))
	require.Zero(s, status, stderr)
}

// check expects this text among the mistakes, or none for "".
func (s stagedSite) check(mistake string, flags ...string) {
	s.Helper()
	status, _, stderr := run("", append([]string{"config", "check", "--staged", s.staged}, flags...)...)
	require.Equal(s, mistake == "", status == 0, stderr)
	require.Contains(s, stderr, mistake)
}

func TestCheckOfAStagedFolder(t *testing.T) {
	const serverTLS = "[server_tls]\nenabled = true\ncertificate = '~/tls/server-1.pem'\ntrusted = 'tls/ca.pem'\n"
	s := newStagedSite(t)
	flags := []string{"--config", filepath.Join(s.installed, "server.toml"), "--data", t.TempDir()}
	s.check("is empty", flags...)

	s.write(s.staged, "server.toml", "id = 1\nnodes = '~/nodes.txt'\ninclude = '~/users.toml'\naccess_file = 'access.toml'\n"+serverTLS)
	s.write(s.staged, "nodes.txt", "1 127.0.0.1 7101 7201 2181\n2 127.0.0.1 7102 7202 2182\n")
	s.write(s.staged, "users.toml", "sasl.users = {a = 'one'}")
	s.write(s.staged, "access.toml", "['/a']")
	s.makeCertificates(s.staged)
	s.check("", flags...) // as on a new machine
	require.NoDirExists(t, s.installed)
	s.check("once they are installed", "--config", filepath.Join(s.staged, "server.toml"))

	require.NoError(t, os.Rename(s.staged, s.installed))
	for _, name := range []string{"server.toml", "nodes.txt", "users.toml", "access.toml"} {
		s.write(s.staged, name, "typo")
		s.check(filepath.Join(s.staged, name)+":1", flags...)
		require.NoError(t, os.Remove(filepath.Join(s.staged, name)))
	}

	s.makeCertificates(s.staged)
	s.check("", flags...)
	require.NoError(t, os.Remove(filepath.Join(s.staged, "tls", certificates.AuthorityFile))) // so the old one stays
	s.check("not signed by", flags...)
	s.write(s.staged, "server.toml", "id = 1\nnodes = 'nodes.txt'\n")
	s.check("not signed by", append(flags, "--tls", filepath.Join(s.installed, "tls"))...)
	s.write(s.staged, "server.toml", "join = '127.0.0.1:2181'\n"+serverTLS)
	s.check("not signed by", flags...)
}

// A mistake in the names must not pass for a check of the new files.
func TestStagedFilesWithWrongNames(t *testing.T) {
	const unread = "has read no file of this folder"
	s := newStagedSite(t)
	s.write(s.installed, "server.toml", "")
	s.write(s.staged, "server.toml.new", "typo")
	check := func(staged string) string {
		settings := filepath.Join(s.installed, "server.toml")
		_, _, stderr := run("", "config", "check", "--text-only", "--config", settings, "--staged", staged)
		return stderr
	}
	require.Contains(t, check(s.staged), unread)
	require.Contains(t, check(filepath.Join(s.staged, "server.toml.new")), "is a file; name the folder")
	s.write(s.staged, "server.toml", "")
	require.NotContains(t, check(s.staged), unread)
}

func TestCheckOfAStagedZooCfg(t *testing.T) {
	const jaas = `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="one"; };`
	s := newStagedSite(t)
	flags := []string{"--zoocfg", filepath.Join(s.installed, "zoo.cfg")}
	s.write(s.staged, "zoo.cfg", "dataDir="+filepath.ToSlash(t.TempDir())+"\nsecureClientPort=2281\n"+
		"secureClientPortAddress=127.0.0.1\nssl.keyStore.location=~/tls/server-1.pem\nssl.trustStore.location=tls/ca.pem\naccessFile=access.toml\n")
	s.write(s.staged, "java.env", "SERVER_JVMFLAGS=-Djava.security.auth.login.config=~/jaas.conf\n")
	s.write(s.staged, "jaas.conf", jaas)
	s.write(s.staged, "access.toml", "['/a']")
	s.makeCertificates(s.staged)
	s.check("", flags...)

	require.NoError(t, os.Rename(s.staged, s.installed))
	for _, name := range []string{"jaas.conf", "access.toml", filepath.Join("tls", "server-1.pem")} {
		file := filepath.Join(s.staged, name)
		s.write(filepath.Dir(file), filepath.Base(file), "typo {")
		s.check(file, flags...)
		require.NoError(t, os.Remove(file))
	}
}

func TestOneMisnamedStagedFileAmongRightOnes(t *testing.T) {
	s := newStagedSite(t)
	for _, folder := range []string{s.installed, s.staged} {
		s.write(folder, "server.toml", "include = 'users.toml'")
		s.write(folder, "notes.txt", "no setting names this file")
	}
	s.write(s.installed, "users.toml", "")
	s.write(s.staged, ".server.toml.swp", "")
	check := func() string {
		settings := filepath.Join(s.installed, "server.toml")
		status, _, stderr := run("", "config", "check", "--text-only", "--config", settings, "--staged", s.staged)
		require.Zero(t, status, stderr)
		return stderr
	}
	require.NotContains(t, check(), "do not use")
	s.write(s.staged, "user.toml", "typo")
	require.Contains(t, check(), "user.toml: the settings do not use")
}
