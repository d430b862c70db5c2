package environment_test

import (
	"crypto/tls"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/environment"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/settings/envvars"
)

// optionsFor returns the options of an environment that has only these variables, each as NAME=VALUE without ZABKEEPER_.
func optionsFor(t *testing.T, variables ...string) (client.Options, error) {
	for name := range strings.FieldsSeq("SERVERS AUTH CA CERT KEY CA_PASSWORD CERT_PASSWORD") {
		t.Setenv("ZABKEEPER_"+name, "")
	}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv("ZABKEEPER_"+name, value)
	}
	return environment.Options()
}

func TestServersAndLogins(t *testing.T) {
	local := []string{"localhost:2181"}
	for variable, want := range map[string]client.Options{
		"SERVERS=":               {Servers: local},
		"SERVERS=a:1; b/app\r\n": {Servers: []string{"a:1", "b:2181"}, Chroot: "/app"},
		"AUTH=digest:anna:a:b":   {Servers: local, Digest: &client.Digest{User: "anna", Password: "a:b"}},
		"AUTH=sasl:anna:secret":  {Servers: local, SASL: &client.SASL{User: "anna", Password: "secret"}},
	} {
		o, err := optionsFor(t, variable)
		require.NoError(t, err)
		assert.Equal(t, want, o, variable)
	}
}

func TestMistakesNameTheirVariable(t *testing.T) {
	for _, variable := range []string{
		"SERVERS=a:port", "AUTH=secret", "AUTH=anna:secret", "AUTH=digest:secret", "AUTH=sasl::secret", "AUTH=x509:anna:secret",
		"CA=missing.pem", "CERT=missing.pem", "KEY=key.pem",
	} {
		_, err := optionsFor(t, variable)
		require.ErrorIs(t, err, client.ErrOptions, variable)
		name, _, _ := strings.Cut(variable, "=")
		assert.ErrorContains(t, err, "ZABKEEPER_"+name)
		assert.NotContains(t, err.Error(), "secret")
	}
}

// TestRenewedCertificatesAreUsed replaces the authority and all certificates, as after a leak.
func TestRenewedCertificatesAreUsed(t *testing.T) {
	issue := func(clientName string) string {
		dir := t.TempDir()
		require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{
			{File: "server.pem", Name: "server", Hosts: []string{"127.0.0.1"}},
			{File: "client.pem", Name: clientName},
		}))
		return dir
	}
	first, renewed := issue("first"), issue("renewed")
	o, err := optionsFor(t, "CA="+filepath.Join(first, "ca.pem"), "CERT="+filepath.Join(first, "client.pem"))
	require.NoError(t, err)
	assert.Equal(t, "first", nameSeenBy(t, first, o.Dialer))
	assert.Empty(t, nameSeenBy(t, renewed, o.Dialer), "the client must not trust another authority")

	for _, file := range []string{"ca.pem", "client.pem"} {
		require.NoError(t, os.Rename(filepath.Join(renewed, file), filepath.Join(first, file)))
		require.NoError(t, os.Link(filepath.Join(first, file), filepath.Join(renewed, file)))
	}
	assert.Eventually(t, func() bool { return nameSeenBy(t, renewed, o.Dialer) == "renewed" }, time.Minute, 100*time.Millisecond)
}

// nameSeenBy connects to a server with the certificates in dir. It returns the name in the client's certificate, or ""
// if the handshake fails.
func nameSeenBy(t *testing.T, dir string, dial client.Dialer) string {
	server, err := certificates.New(certificates.Options{
		Certificate: filepath.Join(dir, "server.pem"),
		Trusted:     filepath.Join(dir, "ca.pem"),
		ClientAuth:  tls.RequireAndVerifyClientCert,
	})
	if !assert.NoError(t, err) {
		return ""
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", server.Server())
	if !assert.NoError(t, err) {
		return ""
	}
	defer l.Close()
	go func() {
		nc, err := l.Accept()
		if err != nil {
			return
		}
		defer nc.Close()
		if conn := nc.(*tls.Conn); conn.Handshake() == nil {
			_, _ = io.WriteString(conn, conn.ConnectionState().PeerCertificates[0].Subject.CommonName)
		}
	}()
	nc, err := dial(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		return ""
	}
	defer nc.Close()
	name, _ := io.ReadAll(nc)
	return string(name)
}

func TestAJobEncryptsLikeItsLockAtTheServersOfAService(t *testing.T) {
	job := envvars.Job{Servers: []string{"dns-srv://zk.example"}, Chroot: "/app", UsersServers: "dns-srv://zk.example/app", TLS: true}
	for servers, encrypts := range map[string]bool{job.UsersServers: true, "dns-srv://other.example/app": false} {
		o, err := optionsFor(t, "SERVERS="+servers, strings.TrimPrefix(job.Variables()[0], "ZABKEEPER_"))
		require.NoError(t, err)
		assert.Equal(t, encrypts, o.Dialer != nil, servers)
	}
}
