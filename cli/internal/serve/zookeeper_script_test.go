package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

func TestStatusAsksAsAClientIfTheServersCertificateIsRefused(t *testing.T) {
	address := embedded.Start(t)
	refused := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}
	}
	for want, asClient := range map[string]client.Dialer{"Mode: ": new(net.Dialer).DialContext, "running; ": refused} {
		var out strings.Builder
		env := new(cluster.Environment)
		env.Stdout = &out
		require.NoError(t, probe(t.Context(), launch.HealthTarget{Address: address, Dialer: refused, ClientDialer: asClient}, env))
		assert.Contains(t, out.String(), want)
	}
}

func TestContainerIsHealthyAfterABadRenewal(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1"}}}))
	own, trusted := filepath.Join(dir, "own.pem"), filepath.Join(dir, certificates.AuthorityFile)
	certs, err := certificates.New(certificates.Options{Certificate: own, Trusted: trusted, ClientAuth: tls.RequireAndVerifyClientCert})
	require.NoError(t, err)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l := certs.Listener(plain, false)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			_, _ = nc.Read(make([]byte, 4)) // refuses a client without a certificate
			defer nc.Close()                // only at the end, so that no reset overtakes the refusal
		}
	}()
	zoocfg := fmt.Sprintf("dataDir=%s\nsecureClientPortAddress=127.0.0.1\nsecureClientPort=%d\nssl.keyStore.location=%s\nssl.trustStore.location=%s\n",
		dir, plain.Addr().(*net.TCPAddr).Port, own, trusted)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(zoocfg), 0o600))
	t.Setenv("ZOO_CONF_DIR", dir)
	t.Setenv("ZOO_DATA_DIR", dir)
	check := func() (string, error) {
		var out strings.Builder
		env := new(cluster.Environment)
		env.Stdout, env.Stderr = &out, &out
		command := newContainerCommand(env)
		command.SetContext(t.Context())
		err := runContainer(command, "status", env)
		return out.String(), err
	}

	for _, spoil := range []func() error{
		func() error { return os.WriteFile(own, []byte("half a file"), 0o600) },
		func() error { return os.Remove(own) },
	} {
		require.NoError(t, spoil())
		out, err := check()
		require.NoError(t, err)
		assert.Contains(t, out, own)
	}
	require.NoError(t, l.Close())
	_, err = check()
	require.ErrorContains(t, err, cluster.RoleDown)
}
