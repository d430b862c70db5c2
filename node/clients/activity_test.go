package clients

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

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
	list := srv.service.Activity()
	for _, a := range list {
		requests[string(namespaceOf([]byte(a.Path)))] += a.Requests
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
		srv.service.Sweep(time.Second)
	}
	if list := srv.service.Activity(); len(list) > 0 {
		t.Errorf("%d samples are left", len(list))
	}
	if got := srv.service.activity.threshold.Load(); got != requestWeight {
		t.Errorf("after the flood, light traffic is not counted exactly: the threshold is %d", got)
	}
}

// BenchmarkActivity compares, in one run, what sampling a request and its reply takes with what the request takes in this package
// alone: no socket, disk or other server is in it. Each second of the server's clock has 200,000 reads.
func BenchmarkActivity(b *testing.B) {
	const batch, perSecond = 1000, 200_000
	srv := newServer(b)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/config", 100))
	srv.settle()
	body := get("/config")
	var all, sampling time.Duration
	for i := 1; b.Loop(); i++ {
		for range batch {
			client.write(2, wire.OpGetData, body)
		}
		began := time.Now()
		srv.settle()
		between := time.Now()
		for range batch { // once more what the requests have just done
			if client.conn.shouldSample(requestWeight + 24) {
				client.conn.sampleFrame(wire.OpGetData, body, 24, true)
			}
			if client.conn.shouldSample(192) {
				client.conn.sampleFrame(wire.OpGetData, body, 192, false)
			}
		}
		all, sampling = all+between.Sub(began), sampling+time.Since(between)
		if client.out = client.out[:0]; i%(perSecond/batch/2) == 0 {
			srv.now += time.Second
			srv.service.activity.rotatePeriod(srv.now)
		}
	}
	b.ReportMetric(float64(sampling)/float64(b.N*batch), "sampling-ns/request")
	b.ReportMetric(100*float64(sampling)/float64(all), "%sampling")
	b.ReportMetric(float64(all)/float64(b.N*batch), "ns/request")
}
