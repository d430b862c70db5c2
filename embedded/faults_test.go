package embedded_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestBubbleIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := embedded.New(embedded.Options{})
		require.ErrorContains(t, err, "clienttest")
	})
}

func TestClientThatIsCutOffExpires(t *testing.T) {
	servers := []string{embedded.Start(t)}
	var link clienttest.Link
	cut, err := client.Dial(t.Context(), client.Options{Servers: servers, Dialer: link.Dial, SessionTimeout: 2 * time.Second})
	require.NoError(t, err)
	other, err := client.DialService(t.Context(), client.Options{Servers: servers})
	require.NoError(t, err)
	defer func() { require.NoError(t, other.Close(t.Context())) }()

	_, err = cut.Create(t.Context(), "/mine", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	require.NoError(t, other.Sync(t.Context(), "/"))
	_, _, deleted, err := other.GetW(t.Context(), "/mine")
	require.NoError(t, err)
	link.Cut()
	require.Equal(t, client.EventDeleted, (<-deleted).Type)
	link.Restore()
	<-cut.Done()
	require.Equal(t, client.StateExpired, cut.State())
}
