package compatibility

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const tlsLines = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\nsecureClientPort=%d\n" +
	"ssl.keyStore.location=%[2]s/own.pem\nssl.trustStore.location=%[2]s/ca.pem\n"

// tlsSettings are added to these lines.
var tlsSettings = []string{"", "ssl.clientAuth=need", "ssl.clientAuth=WANT", "ssl.clientAuth=none", "ssl.protocol=TLSv1.2",
	"ssl.enabledProtocols=TLSv1.2", "ssl.enabledProtocols=TLSv1.3", "ssl.enabledProtocols=TLSv1.2,TLSv1.3", "ssl.keyStore.type=PEM",
	"ssl.ciphersuites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"ssl.ciphersuites=TLS_AES_128_GCM_SHA256", "ssl.hostnameVerification=false", "ssl.clientHostnameVerification=false",
	"ssl.handshakeDetectionTimeoutMillis=100", "client.portUnification=true", "ssl.authProvider=x509", "fips-mode=false"}

// onlyTLS12 matches values with which ZooKeeper refuses TLS 1.3. This server always accepts it.
var onlyTLS12 = regexp.MustCompile(`=(TLSv1\.2|TLS_ECDHE.*)$`)

// TestTLSSettings compares which clients get a connection with TLS.
func TestTLSSettings(t *testing.T) {
	server := newSettingsServer(t)
	for _, setting := range tlsSettings {
		var seen [2]string
		for which := range seen {
			dir, ports := memoryDir(t), processes.FreePorts(t, 2)
			require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "zookeeper", Hosts: []string{"127.0.0.1"}}}))
			file, address := filepath.Join(dir, "zoo.cfg"), fmt.Sprintf("127.0.0.1:%d", ports[0])
			text := fmt.Sprintf(firstLines, filepath.Join(dir, "data"), ports[0]) + fmt.Sprintf(tlsLines, ports[1], dir) + setting + "\n"
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
			if which == 1 {
				p := startOwn(t, file, nil, address)
				seen[which] = whoConnects(t, dir, ports[1])
				p.Kill()
			} else if refused := server.start(t, file); refused != "" {
				t.Errorf("%s: ZooKeeper %s", setting, refused)
			} else {
				seen[which] = whoConnects(t, dir, ports[1])
				server.stop()
			}
		}
		if onlyTLS12.MatchString(setting) {
			seen[0], _, _ = strings.Cut(seen[0], "TLS 1.3")
			seen[1], _, _ = strings.Cut(seen[1], "TLS 1.3")
		}
		if seen[0] != seen[1] {
			t.Errorf("%s\nZooKeeper: %s\nzabkeeper: %s", setting, missingLines(seen[0], seen[1]), missingLines(seen[1], seen[0]))
		}
	}
}

// whoConnects returns the answers to ruok over TLS, by version and with or without a certificate.
func whoConnects(t *testing.T, dir string, port int) (seen string) {
	t.Helper()
	own, err := tls.LoadX509KeyPair(filepath.Join(dir, "own.pem"), filepath.Join(dir, "own.pem"))
	require.NoError(t, err)
	authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, certificate := range [][]tls.Certificate{nil, {own}} {
			answer := "refused"
			c, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port),
				&tls.Config{MinVersion: version, MaxVersion: version, Certificates: certificate, RootCAs: trusted})
			if err == nil {
				_ = c.SetDeadline(time.Now().Add(replyTimeout))
				_, _ = io.WriteString(c, "ruok")
				if b, _ := io.ReadAll(c); len(b) > 0 { // with TLS 1.3, the server refuses a certificate after the handshake
					answer = string(b)
				}
				_ = c.Close()
			}
			seen += fmt.Sprintf("%s, certificate %v: %s\n", tls.VersionName(version), certificate != nil, answer)
		}
	}
	return seen
}
