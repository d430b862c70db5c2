package stats

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// multiOf returns a multi that checks /lock, and sets these znodes.
func multiOf(paths ...string) []byte {
	b := wire.AppendMultiOp(wire.RequestHeader{Xid: 1, Op: wire.OpMulti}.Append(nil), wire.OpCheck)
	b = (&wire.PathVersionRequest{Path: []byte("/lock")}).Append(b)
	for _, path := range paths {
		b = (&wire.SetDataRequest{Path: []byte(path)}).Append(wire.AppendMultiOp(b, wire.OpSetData))
	}
	return wire.AppendMultiEnd(b)
}

// writesBelow adds up the activity for each subtree, as Activity describes it.
func writesBelow(list []Activity) map[string]float64 {
	writes := map[string]float64{}
	for _, a := range list {
		for path := a.Path; len(path) > a.Counted; path = wire.Parent(path) {
			writes[path] += a.Writes
		}
	}
	return writes
}

// Light traffic is counted exactly, and a flood within the sample's error.
func TestSampleAgreesWithTheTrueCounts(t *testing.T) {
	names := []string{"a", "a-b", "ab", "b"}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		requests, tolerance := 500, 1e-6
		if seed%2 == 1 {
			requests, tolerance = 20_000, 0.1*20_000
		}
		c, sampler := newConn(t)
		want, wantBytes := map[string]float64{}, 0.0
		for range requests {
			var paths []string
			written := map[string]bool{}
			for range 1 + random.IntN(6) {
				path := "/"
				written[path] = true
				for range 1 + random.IntN(3) {
					path = zpath.Child(path, names[random.IntN(len(names))])
					written[path] = true
				}
				paths = append(paths, path)
			}
			for path := range written {
				want[path]++
			}
			c.CountRequest(multiOf(paths...))
			wantBytes += float64(wire.FrameHeaderBytes + len(multiOf(paths...)))
		}
		activity := sampler.Activity(time.Second)
		got, gotBytes := writesBelow(activity), 0.0
		require.NotContains(t, got, "/lock")
		for path, count := range want {
			require.InDelta(t, count, got[path], tolerance, "seed %d, %s", seed, path)
		}
		for _, a := range activity {
			gotBytes += a.Bytes
		}
		require.InEpsilon(t, wantBytes, gotBytes, tolerance/float64(requests), "seed %d", seed)
	}
}

func TestLargeMultiCountsInEachSubtree(t *testing.T) {
	paths := []string{"/first/x"}
	for i := range 1000 {
		paths = append(paths, fmt.Sprintf("/jobs/%d", i), fmt.Sprintf("/logs/%d/entry", i))
	}
	c, sampler := newConn(t)
	c.CountRequest(multiOf(append(paths, "/last/x")...))
	activity := sampler.Activity(time.Second)
	require.Len(t, activity, targetsMax)
	for _, path := range []string{"/", "/first/x", "/jobs", "/logs", "/last/x"} {
		require.EqualValues(t, 1, writesBelow(activity)[path], path)
	}
}

func TestBrokenMultiCountsOnce(t *testing.T) {
	whole := multiOf("/a", "", "b")
	for length := wire.RequestHeaderBytes; length <= len(whole); length++ {
		c, sampler := newConn(t)
		c.CountRequest(whole[:length])
		require.Len(t, sampler.Activity(time.Second), 1)
	}
}

// BenchmarkMulti counts multis. Each second of the server's clock has 200,000 of their steps.
func BenchmarkMulti(b *testing.B) {
	for _, steps := range []int{2, 1000} {
		b.Run(fmt.Sprint(steps), func(b *testing.B) {
			var paths []string
			for i := range steps {
				paths = append(paths, fmt.Sprintf("/app/jobs/%d", i))
			}
			payload, perSecond := multiOf(paths...), 200_000/steps
			c, sampler := newConn(b)
			for i := 0; b.Loop(); i++ {
				c.CountRequest(payload)
				if i%perSecond == 0 {
					sampler.Rotate(time.Duration(i/perSecond) * time.Second)
				}
			}
		})
	}
}
