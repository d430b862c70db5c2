package encryption

import (
	"context"
	"crypto/tls"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/peer"
)

// TestOtherEncryption: the reason why servers do not find each other must name the one that differs.
func TestOtherEncryption(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own"}}))
	certs, err := certificates.New(certificates.Options{Certificate: filepath.Join(dir, "own.pem"), Trusted: filepath.Join(dir, certificates.AuthorityFile),
		ClientAuth: tls.RequireAndVerifyClientCert})
	require.NoError(t, err)
	for _, encrypts := range []bool{true, false} {
		l := listenLoopback(t)
		if encrypts {
			l = certs.Listener(l, false)
		}
		go func() {
			for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
				_, _ = nc.Read(make([]byte, 1))
				_ = nc.Close()
			}
		}()
		o := node.Options{ID: 1, Members: []engine.Member{{ID: 1, LeaderAddress: "127.0.0.1:1"}, {ID: 2, LeaderAddress: "127.0.0.1:1"},
			{ID: 3, LeaderAddress: l.Addr().String()}}}
		plain := CheckPeersAgreeOnTLS(t.Context(), &o)
		o.DialPeer = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		secure := CheckPeersAgreeOnTLS(t.Context(), &o)
		wrong, right := plain, secure
		if !encrypts {
			wrong, right = secure, plain
		}
		if right != nil || wrong == nil || !strings.Contains(wrong.Error(), "server 3 ") {
			t.Errorf("the other server encrypts: %t; got %v if this one does not, and %v if it does", encrypts, plain, secure)
		}
	}
}

func TestProbeOfEncryptionIsNoFailureForTheOtherServer(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own"}}))
	certs, err := certificates.New(certificates.Options{
		Certificate: filepath.Join(dir, "own.pem"),
		Trusted:     filepath.Join(dir, certificates.AuthorityFile),
		ClientAuth:  tls.RequireAndVerifyClientCert,
		AnyHost:     true,
	})
	require.NoError(t, err)
	for _, encrypts := range []bool{true, false} {
		l := listenLoopback(t)
		o := node.Options{ID: 1, Members: []engine.Member{{ID: 2, LeaderAddress: l.Addr().String()}}}
		if encrypts {
			l = certs.Listener(l, false)
			o.DialPeer = certs.Dial
		}
		var refusals refusalCounter
		other, err := peer.Start(peer.Options{Self: 2, LeaderListener: l, Handler: &refusals})
		require.NoError(t, err)
		require.NoError(t, CheckPeersAgreeOnTLS(t.Context(), &o))
		require.NoError(t, other.Close())
		require.Zero(t, refusals.count.Load(), "with TLS: %t", encrypts)
	}
}

// refusalCounter is the handler of a transport that gets no valid hello.
type refusalCounter struct {
	peer.Handler
	count atomic.Int32
}

func (r *refusalCounter) OnPeerHello(peer.Hello) { r.count.Add(1) }

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}
