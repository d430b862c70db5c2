package remote

import (
	"crypto/tls"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

// FuzzSrvr parses arbitrary answers to srvr.
func FuzzSrvr(f *testing.F) {
	f.Add("Zookeeper version: 3.9\nConnections: 3\nZxid: 0x300000013\nMode: leader\n")
	f.Add("Mode: \nZxid: 0x-1\nConnections: 99999999999999999999")
	f.Fuzz(func(t *testing.T, answer string) {
		var s diagnosis.Server
		if n := allocation.Bytes(func() { describe(answer, &s) }); n > 64<<10 {
			t.Errorf("%d bytes allocated for %d", n, len(answer))
		}
		if s.Epoch() < 0 || s.Counter() < 0 || !strings.Contains(answer, s.Version) {
			t.Errorf("got %+v out of %q", s, answer)
		}
	})
}

// newCertManager returns the certificates of a new CA.
func newCertManager(t *testing.T) *certificates.Manager {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own"}}))
	certs, err := certificates.New(certificates.Options{Certificate: filepath.Join(dir, "own.pem"), AnyHost: true,
		Trusted: filepath.Join(dir, certificates.AuthorityFile), ClientAuth: tls.RequireAndVerifyClientCert})
	require.NoError(t, err)
	return certs
}

// TestCauseIsDiagnosedOnlyWithEvidence: a frozen server and a port for TLS are equally silent at first.
func TestCauseIsDiagnosedOnlyWithEvidence(t *testing.T) {
	ours := newCertManager(t)
	serve := func(l net.Listener, answer string) {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go func() {
				if _, err := io.ReadFull(nc, make([]byte, 4)); err == nil {
					io.WriteString(nc, answer)
				}
				nc.Close()
			}()
		}
	}
	frozen := func(net.Listener) {}
	encrypted := func(l net.Listener) { go serve(ours.Listener(l, false), "Mode: leader\n") }
	for _, c := range []struct {
		name     string
		server   func(net.Listener)
		dial     client.Dialer
		timeout  time.Duration
		code     diagnosis.Code
		evidence string
	}{
		{"frozen", frozen, nil, 100 * time.Millisecond, diagnosis.NoAnswer, "does not answer"},
		{"frozen, asked with TLS", frozen, ours.Dial, 100 * time.Millisecond, diagnosis.NoAnswer, "does not answer"},
		{"stopped", func(l net.Listener) { l.Close() }, nil, time.Minute, diagnosis.ServerDown, "connection refused"},
		{"full", func(l net.Listener) { go serve(l, "") }, nil, time.Minute, diagnosis.NoAnswer, "closes the connection"},
		{"TLS, asked without", encrypted, nil, 4 * time.Second, diagnosis.TLSFailed, "accepts only TLS"},
		{"another CA", encrypted, newCertManager(t).Dial, time.Minute, diagnosis.TLSFailed, "unknown authority"},
		{"TLS", encrypted, ours.Dial, time.Minute, "", ""},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		c.server(l)
		s := Asker{Dial: c.dial, Timeout: c.timeout}.Server(t.Context(), l.Addr().String())
		l.Close()
		var got diagnosis.Finding
		if s.Failure != nil {
			got = *s.Failure
		}
		if got.Code != c.code || !strings.Contains(got.Evidence, c.evidence) || s.Answered() != (c.code == "") {
			t.Errorf("%s: got %s, %+v", c.name, s.Role, got)
		}
	}
}

// TestLeaderNamesTheMembers: a server that is cut off still lists a removed member, which 'status --watch' would add in every round.
func TestLeaderNamesTheMembers(t *testing.T) {
	members := []string{
		"server.1=127.0.0.1:11:21:participant;127.0.0.1:1",
		"server.2=127.0.0.1:12:22:participant;127.0.0.1:2",
		"server.3=127.0.0.1:13:23:participant;127.0.0.1:3",
	}
	servers := []diagnosis.Server{
		{ID: 1, Role: diagnosis.NotServing, Self: &diagnosis.Self{Members: members}},
		{ID: 2, Role: role.Leader, Self: &diagnosis.Self{Members: members[:2]}},
	}
	if got := contactOf(servers).Ensemble(); len(got) != 2 {
		t.Errorf("with a leader: got %v", got)
	}
	if got := contactOf(servers[:1]).Ensemble(); len(got) != 3 {
		t.Errorf("without a leader: got %v", got)
	}
}
