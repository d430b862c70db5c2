package writes

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Sync waits until a session's server has every acknowledged write. A test calls it before it reads what another
// session has written, because the reader's server may lag. A session that was opened after those writes does not need
// it.
func Sync(t testing.TB, session *client.Client) {
	t.Helper()
	var err error
	processes.Eventually(t, "a server answers a sync", func() bool {
		err = session.Sync(t.Context(), "/")
		return !errors.Is(err, client.ErrConnectionLoss)
	})
	require.NoError(t, err)
}
