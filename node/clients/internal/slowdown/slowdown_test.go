package slowdown

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestConnectionsShareTheRateButPingsPass(t *testing.T) {
	now := time.Second
	var table Table
	require.NoError(t, table.Set(Slowdown{Name: "all", Matches: func(tree.Client) bool { return true }, Rate: 1, Left: time.Minute}, now))
	s := identitytest.NewServer(t, auth.Options{})
	first := NewRateLimiter(&table, s.Client(), func() time.Duration { return now })
	second := NewRateLimiter(&table, s.Client(), func() time.Duration { return now })
	delays := func(p *RateLimiter, op wire.OpCode) bool {
		return p.DelaysRequest(wire.RequestHeader{Op: op}.Append(nil), false, 60_000)
	}

	require.False(t, delays(&first, wire.OpGetData))
	require.True(t, delays(&second, wire.OpGetData))
	require.False(t, delays(&first, wire.OpPing))
	now = second.RetryAt()
	require.False(t, delays(&second, wire.OpGetData))
	require.Equal(t, []string{"all"}, table.Expire(now+time.Minute))
	require.False(t, delays(&second, wire.OpGetData))
}
