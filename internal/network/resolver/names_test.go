package resolver

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// answering returns a lookup that finds one result, unless failure is set. A timeout takes its time.
func answering[T any](result T, failure *atomic.Pointer[net.DNSError]) lookupFunc[T] {
	return withEmptyAnswers(func(ctx context.Context, _ string) ([]T, error) {
		time.Sleep(200 * time.Millisecond) // a distant name server
		err := failure.Load()
		if err == nil {
			return []T{result}, nil
		}
		if err.IsTimeout {
			<-ctx.Done()
		}
		return nil, err
	})
}

func TestNameCountsUntilItIsWithdrawn(t *testing.T) {
	const address = "192.0.2.1"
	for _, direction := range []string{"reverse", "forward"} {
		synctest.Test(t, func(t *testing.T) {
			failures := map[string]*atomic.Pointer[net.DNSError]{"reverse": {}, "forward": {}}
			var r resolver
			r.names.lookUp = answering("zk1.test.", failures["reverse"])
			r.confirmed.lookUp = answering(netip.MustParseAddr(address), failures["forward"])
			has := func(address, name string) bool {
				defer time.Sleep(2 * lookupTimeout) // until the lookups have ended
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				found := r.hasName(ctx, address, func(n string) bool { return n == name })
				require.NoError(t, ctx.Err(), "it has waited for a silent name server")
				return found
			}
			require.True(t, has(address, "zk1.test"))
			require.False(t, has(address, "zk2.test"))
			require.False(t, has("192.0.2.2", "zk1.test"), "the name does not resolve back")

			failures[direction].Store(&net.DNSError{IsTimeout: true})
			require.True(t, has(address, "zk1.test"), direction)
			failures[direction].Store(&net.DNSError{IsNotFound: true})
			require.False(t, has(address, "zk1.test"), direction)
			failures[direction].Store(&net.DNSError{IsTimeout: true})
			require.False(t, has(address, "zk1.test"), direction)
		})
	}
}
