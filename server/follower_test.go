package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
