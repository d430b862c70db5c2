package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// A program that encrypts, logs in, and keeps its znodes to itself.
func ExampleDial_secured() {
	authority, err := os.ReadFile("ca.pem")
	if err != nil {
		log.Print(err)
		return
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)

	ctx := context.Background()
	c, err := client.Dial(ctx, client.Options{
		Servers:    []string{"n1:2181,n2:2181,n3:2181"},
		TLS:        &tls.Config{RootCAs: trusted}, // add Certificates if the servers ask for one
		Digest:     &client.Digest{User: "app", Password: os.Getenv("APP_PASSWORD")},
		DefaultACL: client.CreatorACL(),
	})
	if err != nil {
		log.Print(err)
		return
	}
	defer c.Close(ctx)
}

func TestTLSVerifiesTheServer(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only for its certificate, which is valid for example.com
	web.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(web.Certificate())
	server := clienttest.New()
	defer server.Close()
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := server.Dial(ctx, network, address)
		clientEnd, serverEnd := net.Pipe()
		secured := tls.Server(serverEnd, &tls.Config{Certificates: web.TLS.Certificates})
		go func() { _, _ = io.Copy(plain, secured); _ = plain.Close() }()
		go func() { _, _ = io.Copy(secured, plain); _ = serverEnd.Close() }()
		return clientEnd, err
	}
	for host, valid := range map[string]bool{"example.com": true, "other.test": false} {
		ctx, giveUp := context.WithCancelCause(t.Context())
		c, err := client.Dial(ctx, client.Options{Servers: []string{host + ":1"}, Dialer: dial, TLS: &tls.Config{RootCAs: trusted},
			OnState: func(s client.StateChange) {
				if _, is := errors.AsType[x509.HostnameError](s.Err); is {
					giveUp(s.Err)
				}
			}})
		if (err == nil) != valid {
			t.Errorf("%s: got %v", host, err)
		}
		if err == nil {
			_ = c.Close(t.Context())
		}
		giveUp(nil)
	}
}

func TestDigestLogsInOnEveryConnection(t *testing.T) {
	withFixture(t, client.Options{Digest: &client.Digest{User: "app", Password: "secret"}}, func(w *fixture) {
		for range 2 {
			ids, err := w.client.WhoAmI(w.Context())
			for errors.Is(err, client.ErrConnectionLoss) {
				ids, err = w.client.WhoAmI(w.Context())
			}
			if err != nil || len(ids) == 0 || ids[len(ids)-1].Scheme != "digest" {
				w.Errorf("got %v, %v", ids, err)
			}
			w.server.Drop()
		}
	})
}

func TestReadOfAMissingChrootHasThePlainCause(t *testing.T) {
	withFixture(t, client.Options{Chroot: "/app"}, func(w *fixture) {
		_, _, err := w.client.Get(w.Context(), "/")
		require.Equal(w, &client.OpError{Op: "get", Path: "/", Err: client.ErrNoNode}, err)
	})
}

func TestMissingChrootIsNamed(t *testing.T) {
	withFixture(t, client.Options{Chroot: "/app"}, func(w *fixture) {
		failures := func() []error {
			_, _, get := w.client.Get(w.Context(), "/a")
			_, create := w.client.Create(w.Context(), "/a/b", nil, client.CreateOptions{})
			_, multi := w.client.Multi(w.Context(), new(client.Ops).Check("/a", 0))
			return []error{get, create, multi}
		}
		for _, missing := range []bool{true, false} {
			for _, err := range failures() {
				if !errors.Is(err, client.ErrNoNode) || strings.Contains(err.Error(), "the chroot /app") != missing {
					w.Errorf("the chroot is missing: %v; got %v", missing, err)
				}
			}
			if missing {
				w.create("/", "")
			}
		}
	})
}
