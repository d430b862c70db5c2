package stats

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

func newConn(t testing.TB) (*Conn, *Sampler) {
	s := identitytest.NewServer(t, auth.Options{})
	sampler := new(Sampler)
	sampler.Rotate(0)
	return new(NewConn(1, s.Client(), s.Log.Counters(), sampler)), sampler
}

var (
	getBody    = (&wire.PathWatchRequest{Path: []byte("/config")}).Append(nil)
	getPayload = append(wire.RequestHeader{Xid: 7, Op: wire.OpGetData}.Append(nil), getBody...)
)

func TestLightTrafficIsCountedExactlyAfterAFlood(t *testing.T) {
	c, sampler := newConn(t)
	for range 100_000 {
		c.CountRequest(getPayload)
	}
	require.LessOrEqual(t, len(sampler.Activity(0)), samplesMax)
	for second := range activityPeriods + 1 {
		sampler.Rotate(time.Duration(second+1) * time.Second)
	}
	require.EqualValues(t, requestWeight, sampler.threshold.Load())
}

func TestTotalKeepsClosedConnectionsUntilItIsReset(t *testing.T) {
	var total Total
	closed, _ := newConn(t)
	open, _ := newConn(t)
	received := func() uint64 {
		sum := total.OfClosedConns()
		open.AddTo(&sum)
		return sum.Received
	}
	closed.CountRequest(getPayload)
	open.CountRequest(getPayload)
	total.MoveStatsFrom(closed)
	require.EqualValues(t, 2, received())
	total.Reset()
	total.SubtractTrafficOf(open)
	require.Zero(t, received())
	require.EqualValues(t, 1, open.OwnStats().Traffic.Received)
}

// BenchmarkRead counts a request and its reply. Each second of the server's clock has 200,000 reads.
func BenchmarkRead(b *testing.B) {
	const perSecond = 200_000
	c, sampler := newConn(b)
	r := &pipeline.Request{Op: wire.OpGetData, Body: getBody}
	for i := 0; b.Loop(); i++ {
		c.CountRequest(getPayload)
		c.CountReply(r, 0, 192, 0)
		if i%perSecond == 0 {
			sampler.Rotate(time.Duration(i/perSecond) * time.Second)
		}
	}
}
