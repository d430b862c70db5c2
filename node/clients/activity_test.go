package clients

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// One client floods the server with small requests, and another sends one large one.
func TestActivityIsBoundedAndMissesNoLargeFrame(t *testing.T) {
	const flood, large = 100_000, 500_000
	srv := newServer(t)
	busy, rare := srv.connected(), srv.connected()
	rare.write(1, wire.OpCreate, create("/"+strings.Repeat("x", 100)+"/"+strings.Repeat("y", 100), large))
	for i := range int32(flood) {
		busy.write(i, wire.OpGetData, get(fmt.Sprintf("/%d/%d", min(i%4, 1), i)))
		busy.write(0, wire.OpPing, nil)
	}
	srv.settle()
	requests, bytes := map[string]float64{}, map[uint64]float64{}
	list := srv.service.SampledActivity()
	for _, a := range list {
		namespace, _, _ := strings.Cut(strings.TrimPrefix(a.Path, "/"), "/")
		requests[namespace] += a.Requests
		bytes[a.Session] += a.Bytes
		if len(a.Path) > samplePathBytesMax || a.Client.Address != "10.0.0.1" {
			t.Fatalf("%+v", a)
		}
	}
	near := func(got, want float64) bool { return math.Abs(got-want) < want/10 }
	if len(list) > samplesMax || !near(requests["0"], flood/4) || !near(requests["1"], flood*3/4) || requests[""] > 0 ||
		!near(bytes[rare.conn.session.Load()], large) {
		t.Errorf("%d samples; requests %v, bytes %v", len(list), requests, bytes)
	}
	for range activityPeriods + 1 {
		srv.now += time.Second
		srv.service.SweepTimeouts(time.Second)
	}
	if list := srv.service.SampledActivity(); len(list) > 0 {
		t.Errorf("%d samples are left", len(list))
	}
	rare.call(wire.OpExists, get("/light"))
	require.True(t, slices.ContainsFunc(srv.service.SampledActivity(), func(a Activity) bool { return a.Path == "/light" && a.Requests > 0 }),
		"after the flood, light traffic is counted exactly")
}
