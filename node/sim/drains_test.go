package sim

import "testing"

// TestDrains runs clusters without faults. Each run ends with a drain.
func TestDrains(t *testing.T) {
	for _, seed := range []uint64{1, 2, 3, 4} {
		if res := Run(seed, Options{Seconds: 0.1, Clients: 4, Keep: []int{}}); res.Err != nil {
			t.Errorf("seed %d: %v", seed, res.Err)
		}
	}
}
