package encryption

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

func TestCertificatesOfServers(t *testing.T) {
	table, err := config.ParseTable("nodes.txt", []byte("1 zk-0.zk-servers.prod.svc 3888 2888 2181\n"))
	require.NoError(t, err)
	inSet, onMachines := serverNames{c: &config.Config{StatefulSet: "zk"}, table: table}, serverNames{c: &config.Config{}, table: table}
	for name, want := range map[string]bool{
		"zk-0.zk-servers.prod.svc":  true,
		"zk-4.zk-servers.prod.svc":  true, // a later pod
		"*.zk-servers.prod.svc":     true,
		"zk-4.zk-servers.other.svc": false,
		"4.zk-servers.prod.svc":     false,
		"app-4.zk-servers.prod.svc": false,
		"app.prod.svc":              false,
	} {
		cert := &x509.Certificate{DNSNames: []string{name}}
		if err := inSet.checkPeerCertificate(cert, "10.0.0.9:1"); (err == nil) != want {
			t.Errorf("a caller with %s: got %v", name, err)
		}
	}
	if inSet.checkPeerCertificate(&x509.Certificate{Subject: pkix.Name{CommonName: "client"}}, "10.0.0.9:1") == nil {
		t.Error("a client's certificate counts as a server's")
	}
	if onMachines.checkPeerCertificate(&x509.Certificate{DNSNames: []string{"zk-4.zk-servers.prod.svc"}}, "10.0.0.9:1") == nil {
		t.Error("a pod's name counts without a StatefulSet")
	}
}
