//go:build linux

package faults

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// useTLSAndLittleMemory gives all machines certificates, and lets the load connect with TLS.
func useTLSAndLittleMemory(f *fixture, specs []processes.Spec) {
	dir := f.TempDir()
	f.certificates = filepath.Join(dir, "tls")
	var table strings.Builder
	for i := range specs {
		s := &specs[i]
		s.Flags = []string{"--tls", f.certificates}
		s.Command = append(s.Command, "env", "GOMEMLIMIT=128MiB")
		fmt.Fprintln(&table, i+1, s.Host, s.Ports[0], s.Ports[1], s.Ports[2])
	}
	nodes := filepath.Join(dir, "nodes")
	require.NoError(f, os.WriteFile(nodes, []byte(table.String()), 0o644))
	// The backup follows the cluster from the clients' machine, so it needs a server's certificate for that address.
	processes.Must(f, processes.Binary, "cert", "--nodes", nodes, "--dir", f.certificates, "--host", f.namespaces.ClientHost())
	f.encryptLoad()
}

func (f *fixture) authorityFile() string { return filepath.Join(f.certificates, "ca.pem") }

func (f *fixture) clientFile() string { return filepath.Join(f.certificates, "client.pem") }

func (f *fixture) clientTLS() *tls.Config {
	f.Helper()
	own, err := tls.LoadX509KeyPair(f.clientFile(), f.clientFile())
	require.NoError(f, err)
	authority, err := os.ReadFile(f.authorityFile())
	require.NoError(f, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}}
}

// credentials returns the flags with which a command connects with TLS, and logs in as the super user.
func (o *operator) credentials() []string {
	return []string{"--ca", o.authorityFile(), "--cert", o.clientFile(), "--auth", superLogin}
}

// renewCertificates replaces the files of all servers. Each must then show its new certificate to clients.
func (o *operator) renewCertificates() {
	err := o.underFault("a renewal of the certificates", func() error {
		_, err := processes.Run("cert", "--dir", o.certificates)
		return err
	})
	require.NoError(o, err)
	for _, p := range o.cluster.Servers {
		file := filepath.Join(o.certificates, fmt.Sprintf("server-%d.pem", p.ID))
		renewed, err := tls.LoadX509KeyPair(file, file)
		require.NoError(o, err)
		o.retry("the renewal", func() error { return o.checkCertificate(p, renewed.Leaf) })
	}
}

// checkCertificate returns an error unless a server presents this certificate.
func (o *operator) checkCertificate(p *processes.Server, want *x509.Certificate) error {
	ctx, cancel := context.WithTimeout(o.Context(), 5*time.Second)
	defer cancel()
	conn, err := o.dial(ctx, p.Client)
	if err != nil {
		return err
	}
	defer conn.Close()
	if got := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]; !got.Equal(want) {
		return fmt.Errorf("server %d shows the certificate %x, want %x", p.ID, got.SerialNumber, want.SerialNumber)
	}
	return nil
}
