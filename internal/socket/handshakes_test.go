package socket

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startReceive returns a handshake whose client has sent a message, and the result of receiving that.
func startReceive(ctx context.Context, t *testing.T, limit *Handshakes, answered bool) (*handshake, net.Conn, chan error) {
	server, client := net.Pipe()
	t.Cleanup(func() { _ = client.Close() })
	h := &handshake{ctx: ctx, limit: limit, answered: answered}
	result := make(chan error, 1)
	go func() {
		_, err := h.receive(server)
		result <- err
	}()
	_, err := client.Write([]byte("hello"))
	require.NoError(t, err)
	synctest.Wait()
	return h, server, result
}

func TestConcurrentHandshakesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := NewHandshakes(1)
		first, stalled, firstResult := startReceive(t.Context(), t, limit, false)
		ctx, giveUp := context.WithCancel(t.Context())
		_, _, timedOut := startReceive(ctx, t, limit, false)
		_, _, next := startReceive(t.Context(), t, limit, false)
		_, _, underWay := startReceive(t.Context(), t, limit, true)
		if got, want := []int{len(firstResult), len(timedOut), len(next), len(underWay)}, []int{1, 0, 0, 1}; !slices.Equal(got, want) {
			t.Errorf("these have a permit: %v, want %v", got, want)
		}
		giveUp()
		if err := <-timedOut; !errors.Is(err, context.Canceled) {
			t.Errorf("a handshake that has timed out got %v", err)
		}
		go func() { _, _ = first.receive(stalled) }() // its client sends no more
		assert.NoError(t, <-next)
	})
}

func TestFrameCanContinueInTheNextWrite(t *testing.T) {
	var f Framed
	header := []byte{0, 0, 0, 10, 1, 2}
	rest := make([]byte, 8+4+4) // zeros, which look like lengths
	got := []int{f.takePart(header), f.takePart(rest), f.takePart(rest[8:])}
	if want := []int{6, 8, 4}; !slices.Equal(got, want) {
		t.Errorf("got parts of %v bytes, want %v", got, want)
	}
}
