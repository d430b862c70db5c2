//go:build linux

package network

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestLinks sends 10 Mbit in one second.
func TestLinks(t *testing.T) {
	const frames, frameBytes = 1000, 1250
	for _, c := range []struct {
		link                 Link
		arriveMin, arriveMax int
		latestMin, latestMax time.Duration
	}{
		{Link{}, frames, frames, 0, 0},
		{Link{Delay: time.Second, Jitter: 10 * time.Millisecond}, frames, frames, 1009 * time.Millisecond, 1010 * time.Millisecond},
		{Link{LossPercent: 20}, 750, 850, 0, 0},
		{Link{Megabits: 10}, frames, frames, time.Millisecond, time.Millisecond},
		{Link{Megabits: 1}, 100, 110, routerBuffer, routerBuffer + 10*time.Millisecond},
	} {
		w := wire{random: rand.New(rand.NewPCG(1, 1))}
		arrived, latest, previous := 0, time.Duration(0), time.Time{}
		for i := range frames {
			now := time.Unix(1, 0).Add(time.Duration(i) * time.Millisecond)
			if due, arrives := w.transmit(c.link, now, frameBytes); arrives {
				if due.Before(previous) {
					t.Fatalf("%+v: frame %d overtakes another one", c.link, i)
				}
				arrived, latest, previous = arrived+1, max(latest, due.Sub(now)), due
			}
		}
		if arrived < c.arriveMin || arrived > c.arriveMax || latest < c.latestMin || latest > c.latestMax {
			t.Errorf("%+v: %d frames arrived, the latest after %v", c.link, arrived, latest)
		}
	}
}
