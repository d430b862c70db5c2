package socket

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestTimeoutsGrowAndStartOver(t *testing.T) {
	timeouts := Timeouts[int]{First: time.Second}
	var got []time.Duration
	for range 4 {
		got = append(got, timeouts.Next(2))
		timeouts.Note(2, timeouts.Next(2), context.DeadlineExceeded)
	}
	timeouts.Note(2, 750*time.Millisecond, nil)
	got = append(got, timeouts.Next(2), timeouts.Next(3))
	want := []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, time.Second, 2500 * time.Millisecond, time.Second}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
