package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A connection with TLS has the identity of its certificate before its first request.
func TestCertificateIsIdentity(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) {
		o.Auth = auth.Options{X509: true, X509Super: []string{"CN=bob"}, Enforce: []string{"x509"}}
	})
	c.awaitServing()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "bob"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	leaf, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	own := []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}

	near, far := net.Pipe()
	c.nodes[0].opt.TLS.Config = &tls.Config{Certificates: own, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}
	c.nodes[0].serveClient(near, encrypted, auth.Connection{Address: "pipe"}, "a pipe")
	nc := tls.Client(far, &tls.Config{Certificates: own, InsecureSkipVerify: true}) //nolint:gosec // only the client's certificate is under test
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	conn := rawclient.New(nc, rawclient.BufferMin)
	_, err = conn.Connect(&wire.ConnectRequest{TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)})
	require.NoError(t, err)
	_, err = conn.Write(rawclient.AppendRequest(nil, 1, wire.OpWhoAmI, nil))
	require.NoError(t, err)
	h, body, err := conn.Reply()
	require.NoError(t, err)
	var ids wire.WhoAmIResponse
	r := wire.NewReader(body)
	ids.Decode(&r)
	want := []wire.ID{{Scheme: "ip", ID: "pipe"}, {Scheme: "x509", ID: "CN=bob"}, {Scheme: "super", ID: "CN=bob"}}
	if h.Err != wire.OK || !r.OK() || !slices.Equal(ids.Clients, want) {
		t.Errorf("got %+v, %v; want %v", h, ids.Clients, want)
	}
}
