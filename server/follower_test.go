package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestFollowerWaitsAMinuteForAdmission runs on a simulated clock.
func TestFollowerWaitsAMinuteForAdmission(t *testing.T) {
	silent := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	for _, c := range []struct {
		admitted, ends time.Duration
		differs        error
		want           string
	}{
		{59 * time.Second, 59 * time.Second, nil, "<nil>"},
		{time.Hour, time.Minute, nil, "does not find the cluster's leader"},
		{time.Hour, electionTimeout, errors.New("server 2 encrypts"), "server 2 encrypts"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := awaitLeader(t.Context(), func() bool { return time.Since(began) >= c.admitted }, func() error { return c.differs }, silent)
			if took := time.Since(began).Round(time.Second); took != c.ends || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%+v: got %v after %v", c, err, took)
			}
		})
	}
}

func TestFollowerGivesUpAfterAFinalRefusal(t *testing.T) {
	refused := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			_, err := io.ReadFull(far, make([]byte, len("self")))
			assert.NoError(t, err)
			why := "refused by server 1: server 7 is not a member and has no token; start it with --join"
			assert.NoError(t, json.NewEncoder(far).Encode(wire.ServerStatus{Why: why}))
		}()
		return near, nil
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := awaitLeader(t.Context(), func() bool { return false }, func() error { return nil }, refused)
		require.ErrorContains(t, err, "has no token")
		require.Equal(t, electionTimeout, time.Since(began).Round(time.Second))
	})
}
