package resources

import "testing"

// TestClientsFitDescriptors: clients can never use up the file descriptors that a program needs for itself.
func TestClientsFitDescriptors(t *testing.T) {
	for _, c := range []struct{ limit, perClient, descriptors, want int }{
		{0, 1, 0, 0},
		{500, 1, 0, 500},
		{0, 1, 1024, 924},
		{5000, 1, 1024, 924},
		{500, 1, 1024, 500},
		{0, 1, 150, 75},
		{10_000, 2, 1024, 462},
	} {
		if got := fitClients(c.limit, c.perClient, c.descriptors); got != c.want {
			t.Errorf("maximum %d with %d descriptors, %d for each: %d clients, want %d", c.limit, c.descriptors, c.perClient, got, c.want)
		}
	}
}
