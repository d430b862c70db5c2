package socket

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestDialsGetLonger(t *testing.T) {
	d := Timeouts[int]{First: time.Second}
	var got []time.Duration
	for range 4 {
		got = append(got, d.Next(2))
		d.Note(2, d.Next(2), context.DeadlineExceeded)
	}
	d.Note(2, 750*time.Millisecond, nil)
	got = append(got, d.Next(2), d.Next(3))
	want := []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, time.Second, 2500 * time.Millisecond, time.Second}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
