package client_test

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// dialThrough returns a client of a simulated server, whose every address leads through the link.
func dialThrough(t *testing.T, link *clienttest.Link, o client.Options) *client.Client {
	o.Dialer = link.Dial
	c, err := client.Dial(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func TestSetServersKeepsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		t.Cleanup(server.Close)
		dials := 0
		link := &clienttest.Link{Via: func(ctx context.Context, network, address string) (net.Conn, error) {
			dials++
			return server.Dial(ctx, network, address)
		}}
		c := dialThrough(t, link, client.Options{Servers: []string{"old:1"}})
		session := c.SessionID()
		_, err := c.Create(t.Context(), "/mine", nil, client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(t, err)

		require.NoError(t, c.SetServers("old:1,new:1"))
		synctest.Wait()
		require.Equal(t, 1, dials, "a server that stays in the list keeps its client")

		for _, wrong := range [][]string{nil, {""}, {"new:1/other"}, {"dns-srv://_zookeeper._tcp.example"}} {
			require.ErrorIs(t, c.SetServers(wrong...), client.ErrOptions, wrong)
		}

		require.NoError(t, c.SetServers("new:1"))
		synctest.Wait()
		_, stat, err := c.Get(t.Context(), "/mine")
		require.NoError(t, err)
		require.Equal(t, "new:1", c.Server())
		require.Equal(t, session, stat.EphemeralOwner)
		require.Equal(t, session, c.SessionID())
	})
}

func TestOneClientIsCutOffAndExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		t.Cleanup(server.Close)
		var log bytes.Buffer
		link := &clienttest.Link{Via: server.Dial}
		c := dialThrough(t, link, client.Options{Servers: []string{"a:1"}, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		other := dialThrough(t, &clienttest.Link{Via: server.Dial}, client.Options{Servers: []string{"a:1"}})

		link.Cut()
		synctest.Wait()
		require.Equal(t, client.StateConnected, c.State(), "nobody tells the client")
		time.Sleep(2 * c.SessionTimeout())
		require.Equal(t, client.StateConnecting, c.State())
		require.NoError(t, other.Sync(t.Context(), "/"))
		link.Restore()
		require.NoError(t, c.Sync(t.Context(), "/"))
		require.Regexp(t, `(?s)still trying.*connected to a ZooKeeper server again.* server=a:1 outage=\d`, log.String())

		log.Reset()
		server.Drop()
		synctest.Wait()
		require.NoError(t, c.Sync(t.Context(), "/"))
		require.Empty(t, log.String(), "the start of a short outage is not logged, so neither is its end")

		server.ExpireSession(c.SessionID())
		<-c.Done()
		require.Equal(t, client.StateExpired, c.State())
		require.NoError(t, other.Sync(t.Context(), "/"))
	})
}

func TestLoggerNamesTheRefusalThatEndsTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		t.Cleanup(server.Close)
		server.Users(map[string]string{"app": "old"})
		var log bytes.Buffer
		c := dialThrough(t, &clienttest.Link{Via: server.Dial}, client.Options{
			Servers: []string{"a:1"},
			SASL:    &client.SASL{User: "app", Password: "old"},
			Logger:  slog.New(slog.NewTextHandler(&log, nil)),
		})
		server.Users(map[string]string{"app": "new"})
		server.Drop()
		<-c.Done()
		require.Regexp(t, `refused the login; the client has ended.*check the user name and the password`, log.String())
	})
}

func TestCodesHaveWordsInALog(t *testing.T) {
	var log bytes.Buffer
	slog.New(slog.NewTextHandler(&log, nil)).Info("get", "error", error(client.ErrNoNode))
	require.Contains(t, log.String(), `error="node does not exist"`)
	require.EqualError(t, client.ErrNoNode, "NONODE (-101)")
}
