package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestJoiningServersKeepTheClustersRules(t *testing.T) {
	dir := t.TempDir()
	logins, certificates := wire.ClientRules{Logins: []string{"sasl", "x509"}}, wire.ClientRules{TLS: true, Certificate: true}
	for _, c := range []struct {
		theirs             wire.ClientRules
		own, flag, missing string
	}{
		{wire.ClientRules{}, "", "", ""},
		{logins, "", "", `enforce_auth = ["sasl", "x509"]`},
		{logins, "enforce_auth = [\"x509\"]\n[x509]\nenabled = true", "", ""},
		{wire.ClientRules{Logins: []string{"sasl"}}, "enforce_auth = [\"x509\"]\n[x509]\nenabled = true", "", "enforce_auth"},
		{wire.ClientRules{TLS: true}, "", dir, ""},
		{wire.ClientRules{TLS: true}, "tls.unified = true", dir, "tls.required"},
		{certificates, "[tls]\nrequired = true", "", ""},
		{certificates, "[tls]\naddress = \":2281\"", "", "tls.required"},
		{certificates, "client_address = \"localhost:2181\"\n[tls]\naddress = \":2281\"", "", ""},
		{certificates, "[tls]\nrequired = true", dir, "tls.clients"}, // --tls makes certificates optional
		{certificates, "[tls]\nrequired = true\nclients = \"need\"", dir, ""},
	} {
		file := filepath.Join(dir, "server.toml")
		require.NoError(t, os.WriteFile(file, []byte(c.own+"\n"), 0o600))
		own, err := config.Load(file)
		require.NoError(t, err)
		encryption.Flag{Path: c.flag}.ApplyTo(own, nil)
		err = checkAsStrictAsCluster(own, &remote.Self{Clients: c.theirs})
		if (err == nil) != (c.missing == "") || !strings.Contains(fmt.Sprint(err), c.missing) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
