package server

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestPodWaitsForItsNewAddress(t *testing.T) {
	for cached, want := range map[time.Duration]time.Duration{0: 0, 30 * time.Second: 30 * time.Second, time.Hour: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			isStale := func(context.Context, string) bool { return time.Since(began) < cached }
			awaitPodAddress(t.Context(), "zk-0.zk", isStale, zerolog.Nop())
			require.Equal(t, want, time.Since(began))
		})
	}
}

// TestAdviceForALoopbackNameCoversClients: with listen_on_all alone, clients could still not connect.
func TestAdviceForALoopbackNameCoversClients(t *testing.T) {
	var log strings.Builder
	lookup := func(context.Context, string) ([]string, error) { return []string{"127.0.1.1"}, nil }
	awaitOwnDNSName(t.Context(), "zk1", lookup, zerolog.New(&log))
	require.Contains(t, log.String(), "listen_on_all")
	require.Contains(t, log.String(), "client_address")
}

// TestOwnNameMayAppearLater: in containers, names can have no address when the programs start.
func TestOwnNameMayAppearLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		awaitOwnDNSName(t.Context(), "zk1", func(context.Context, string) ([]string, error) {
			if asked++; asked < 5 {
				return nil, errors.New("no such host")
			}
			return []string{"10.0.0.1"}, nil
		}, zerolog.Nop())
		if asked != 5 {
			t.Errorf("asked %d times, want 5", asked)
		}
	})
}
