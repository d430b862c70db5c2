package accesscontrol_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestEachAdministratorHasAName(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	processes.Must(t, processes.Binary, "cert", "--dir", dir, "--client", "alice,bob")
	name := func(subjects string) {
		require.NoError(t, os.WriteFile(dir+"/people.toml", []byte("x509.super_user = "+subjects), 0o600))
	}
	name(`["CN=alice", "CN=bob"]`)
	cluster := processes.Prepare(t, processes.Loopback(t, 1), fmt.Sprintf(`operators = []
include = "%[1]s/people.toml"
x509.enabled = true
tls = {unified = true, certificate = "%[1]s/server-1.pem", trusted = "%[1]s/ca.pem"}
`, dir))
	cluster.StartAll()
	as := func(person, line string) (string, error) {
		return processes.Run(append(strings.Fields(line), "--server", cluster.Servers[0].Client, "--ca", dir+"/ca.pem", "--cert", dir+"/"+person+".pem")...)
	}
	for _, person := range []string{"alice", "bob"} {
		_, err := as(person, "create /"+person+" secret x509:CN=nobody:r")
		require.NoError(t, err)
		history, err := as(person, "history --path /"+person)
		require.NoError(t, err)
		require.Contains(t, history, "CN="+person)
	}

	pair, err := tls.LoadX509KeyPair(dir+"/bob.pem", dir+"/bob.pem")
	require.NoError(t, err)
	authority, err := os.ReadFile(dir + "/ca.pem")
	require.NoError(t, err)
	keys := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	require.True(t, keys.RootCAs.AppendCertsFromPEM(authority))
	bob := processes.Connect(t, client.Options{Servers: cluster.Addresses(), TLS: keys})
	_, _, err = bob.Get(t.Context(), "/alice")
	require.NoError(t, err)

	name(`["CN=alice"]`)
	cluster.Servers[0].Signal(syscall.SIGHUP)
	processes.Eventually(t, "Bob's open session has lost its rights", func() bool {
		_, _, err := bob.Get(t.Context(), "/alice")
		return errors.Is(err, client.ErrNoAuth)
	})
	_, err = as("bob", "config show")
	require.ErrorContains(t, err, "only operators")
	shown, err := as("alice", "config show")
	require.NoError(t, err)
	require.Contains(t, shown, `x509.super_user = "CN=alice"`)
	require.Contains(t, shown, `max_session_timeout = "40s"  # automatic`)
}
