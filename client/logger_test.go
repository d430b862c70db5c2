package client_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

// The fixture sets OnState, which silences only the default logger.
func TestLoggerNamesTheExpiredSession(t *testing.T) {
	for renew, want := range map[bool]error{false: client.ErrSessionExpired, true: nil} {
		var log bytes.Buffer
		var session int64
		o := client.Options{RenewSession: renew, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		withFixture(t, o, func(w *fixture) {
			session = w.client.SessionID()
			w.server.Expire()
			synctest.Wait()
			require.ErrorIs(w, w.client.Sync(w.Context(), "/"), want)
		})
		require.Regexp(t, fmt.Sprintf(`session expired.* session=%#x\n`, session), log.String())
	}
}
