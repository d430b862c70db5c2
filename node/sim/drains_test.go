package sim

import "testing"

// TestDrains runs clusters without faults. Each run ends with a drain.
func TestDrains(t *testing.T) {
	for seed := range uint64(5) {
		if res := Run(seed, Options{Seconds: 0.1, Clients: 4, Keep: []int{}}); res.Err != nil {
			t.Errorf("seed %d: %v", seed, res.Err)
		}
	}
}
