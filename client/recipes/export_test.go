package recipes

import (
	"testing"
	"time"
)

// KeepNumbersFor changes leaseCountRetention until the test ends. The tests of earlier releases call it by this name.
func KeepNumbersFor(t *testing.T, d time.Duration) {
	before := leaseCountRetention
	leaseCountRetention = d
	t.Cleanup(func() { leaseCountRetention = before })
}

// DeleteIfIdle lets tests act between the inspection of a path and its deletion.
var DeleteIfIdle = deleteIfIdle

// Stall simulates a process that has just resumed after a pause of one session timeout, before any of its goroutines has run.
func (h *Held) Stall() {
	timeout := h.c.SessionTimeout()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.deadline = h.deadline.Add(-timeout)
}

// OutliveSession simulates a client that has renewed its session before the lock's goroutine has learned of the expiry.
func (h *Held) OutliveSession() { h.session-- }
