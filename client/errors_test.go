package client_test

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

func TestAWrongPasswordIsReportedOnce(t *testing.T) {
	server := clienttest.New()
	defer server.Close()
	server.Users(map[string]string{"app": "right"})
	_, err := client.Dial(t.Context(), client.Options{
		Servers: []string{"a:1"},
		Dialer:  server.Dial,
		SASL:    &client.SASL{User: "app", Password: "wrong"},
	})
	assert.ErrorIs(t, err, client.ErrAuthFailed)
	assert.EqualError(t, err, `connect to [a:1]: a:1: login of "app": authentication failed; check the user name and the password`)
}

func TestAMissingParentIsNamed(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		_, err := w.client.Put(w.Context(), "/app/greeting", nil, client.CreateOptions{})
		assert.EqualError(w, err, "create /app/greeting: parent /app does not exist; create it first, or set CreateOptions.Parents")
		assert.True(w, err.(*client.OpError).Err == client.ErrNoNode, "programs compare the cause with ==")
	})
}

func TestAnExpiryIsReportedInWords(t *testing.T) {
	withFixture(t, client.Options{Servers: []string{"a:1"}}, func(w *fixture) {
		_, _, events, err := w.client.ExistsW(w.Context(), "/a")
		require.NoError(w, err)
		w.server.Expire()
		assert.True(w, w.next(events).Err == client.ErrSessionExpired, "programs compare it with ==")
		<-w.client.Done()
		_, _, err = w.client.Get(w.Context(), "/a")
		assert.EqualError(w, err, "get /a: session expired")
		changes := w.changes()
		assert.EqualError(w, changes[len(changes)-1].Err, "a:1: session expired")
	})
}

func TestAPortThatMayAcceptOnlyTLS(t *testing.T) {
	for cause, answer := range map[error]string{
		client.ErrNotServing: "",
		client.ErrProtocol:   "\x15\x03\x03\x00\x02\x02\x0a", // an alert
	} {
		synctest.Test(t, func(t *testing.T) {
			dial := func(context.Context, string, string) (net.Conn, error) {
				clientEnd, serverEnd := net.Pipe()
				go func() {
					defer serverEnd.Close()
					_, _ = serverEnd.Read(make([]byte, 512))
					synctest.Wait() // until the client reads, because a closed pipe, unlike a socket, refuses its deadline
					if answer != "" {
						_, _ = io.WriteString(serverEnd, answer)
					}
				}()
				return clientEnd, nil
			}
			_, err := client.Dial(withTimeout(t.Context(), time.Second), client.Options{Servers: []string{"a:1"}, Dialer: dial})
			assert.ErrorIs(t, err, cause)
			assert.ErrorContains(t, err, "the port may accept only TLS")
		})
	}
}
