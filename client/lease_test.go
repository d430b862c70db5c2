package client

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The client has moved to a server with a shorter timeout between a reply and its evaluation.
func TestProofFromBeforeAShorterTimeoutExtendsNothing(t *testing.T) {
	moved := time.Unix(1000, 0)
	c := &Client{timeout: 4 * time.Second}
	c.lease.begin(moved, c.timeout)

	until, err := c.extendLease(proof{until: moved.Add(30 * time.Second), timeout: 40 * time.Second}, nil)
	require.NoError(t, err)
	require.Equal(t, moved.Add(c.timeout), until)
	lease, _ := c.Lease()
	require.Equal(t, until, lease)

	until, err = c.extendLease(proof{until: moved.Add(5 * time.Second), timeout: c.timeout}, nil)
	require.NoError(t, err)
	require.Equal(t, moved.Add(5*time.Second), until)
}
