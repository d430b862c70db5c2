package client_test

import (
	"bytes"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDialService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, server := t.Context(), clienttest.New()
		defer server.Close()
		t.Setenv("ZABKEEPER_SERVERS", "not:a:server") // nothing reads it unasked
		c, err := client.DialService(ctx, client.Options{Servers: []string{"a:1"}, Dialer: server.Dial, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		defer c.Close(ctx)
		_, err = c.Create(ctx, "/mine", nil, client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(t, err)

		sent := map[wire.OpCode]int{}
		server.Decide(func(r clienttest.Request) clienttest.Action {
			if sent[r.Op]++; sent[r.Op] == 1 {
				return clienttest.DropAfter
			}
			return clienttest.Answer
		})
		_, _, err = c.Get(ctx, "/mine")
		require.NoError(t, err)
		_, err = c.Set(ctx, "/mine", nil, client.AnyVersion)
		require.ErrorIs(t, err, client.ErrConnectionLoss)
		assert.Equal(t, map[wire.OpCode]int{wire.OpGetData: 2, wire.OpSetData: 1}, sent)

		server.Decide(nil)
		server.Expire()
		_, exists, err := c.Exists(ctx, "/mine")
		require.NoError(t, err)
		assert.False(t, exists)
	})
}

func TestChrootWithHostsGetsAWarning(t *testing.T) {
	var logged bytes.Buffer
	o := client.Options{Servers: []string{"a:1/app,b:2/app"}, Logger: slog.New(slog.NewTextHandler(&logged, nil))}
	withFixture(t, o, func(w *fixture) {
		assert.Equal(w, "/app,b:2/app", w.client.Chroot())
		assert.Contains(w, logged.String(), "b:2 is not used as a server")
	})
}
