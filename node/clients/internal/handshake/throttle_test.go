package handshake

import (
	"testing"
	"time"
)

func TestTokenBucket(t *testing.T) {
	const second = time.Second
	var bucket tokenBucket
	bucket.init(ConnectionThrottle{Tokens: 3, FillTime: second, FillCount: 2}, 0)
	for i, step := range []struct {
		now  time.Duration
		cost int
		want bool
	}{
		{0, 1, true}, {0, 1, true}, {0, 2, false}, {0, 1, true}, {0, 1, false},
		{second - 1, 1, false}, {second, 1, true}, {second, 1, true}, {second, 1, false},
		{100 * second, 3, true}, {100 * second, 1, false}, // never more than the bucket's size
		{100*second + second/2, 1, false}, {101 * second, 2, true},
	} {
		if got := bucket.take(step.cost, step.now, 0.5); got != step.want {
			t.Errorf("step %d: %v", i, got)
		}
	}
	if bucket.missing.Count != 13 || bucket.missing.Most != 3 || bucket.missing.Least != 0 {
		t.Errorf("missing %+v", bucket.missing)
	}
	var off tokenBucket
	off.init(ConnectionThrottle{}, 0)
	if !off.take(5, 0, 0) {
		t.Error("a disabled bucket refuses a connection")
	}
}

func TestRandomRefusals(t *testing.T) {
	const second = time.Second
	var bucket tokenBucket
	bucket.init(ConnectionThrottle{Tokens: 2, FillTime: 100 * second, FillCount: 2, FreezeTime: second, DropIncrease: 0.4, DropDecrease: 0.5, DecreaseRatio: 0.5}, 0)
	want := func(now time.Duration, random float64, ok bool, drop float64) {
		t.Helper()
		if got := bucket.take(1, now, random); got != ok || bucket.dropShare != drop {
			t.Errorf("at %v: %v with a share of %v, want %v with %v", now, got, bucket.dropShare, ok, drop)
		}
	}
	want(0, 0, true, 0)
	want(0, 0, true, 0)
	want(0, 0, false, 0)
	want(second, 0.9, false, 0.4)
	want(second, 0.9, false, 0.4)
	want(2*second, 0.9, false, 0.8)
	want(3*second, 0.9, false, 1)
	want(100*second, 0.9, true, 0.5)
	want(100*second, 0.4, false, 0.5)
	want(101*second, 0, true, 0)
}

func TestWeights(t *testing.T) {
	var bucket tokenBucket
	o := ConnectionThrottle{Tokens: 9, WeightEnabled: true, GlobalWeight: 3, LocalWeight: 1, RenewWeight: 2}
	bucket.init(o, 0)
	if g, l, r := bucket.weight(false, false), bucket.weight(false, true), bucket.weight(true, true); g != 3 || l != 1 || r != 2 {
		t.Errorf("%d %d %d", g, l, r)
	}
	o.WeightEnabled = false
	bucket.init(o, 0)
	if bucket.weight(false, false) != 1 {
		t.Error("disabled weights have an effect")
	}
}
