// Package sender has the worker that serves connections while their own goroutines wait for input.
//
// Contract. A Sender serves one connection in each call of Step, in the order in which the connections were added. Its
// lock may be taken while any other is held.
package sender

import (
	"sync"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// Sender calls a function for the connections in its queue.
type Sender[C any] struct {
	serve func(C)
	wake  func()

	mu     sync.Mutex
	queue  []C
	closed bool

	// Only the worker uses these:
	batch []C
	next  int
}

// Start starts a worker.
func Start[C any](host worker.Host, serve func(C)) *Sender[C] {
	s := &Sender[C]{serve: serve}
	s.wake = host.Start("sender", s)
	return s
}

// Enqueue queues connections.
func (s *Sender[C]) Enqueue(conns ...C) {
	s.mu.Lock()
	s.queue = append(s.queue, conns...)
	s.mu.Unlock()
	s.wake()
}

// Close ends the worker when its queue is empty.
func (s *Sender[C]) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.wake()
}

// Step implements worker.Worker.
func (s *Sender[C]) Step() worker.Next {
	if s.next == len(s.batch) {
		clear(s.batch)
		s.mu.Lock()
		s.batch, s.queue = s.queue, s.batch[:0] // swap the buffers
		s.next = 0
		closed := s.closed
		s.mu.Unlock()
		switch {
		case len(s.batch) > 0:
		case closed:
			return worker.Next{State: worker.Done}
		default:
			return worker.Next{State: worker.Parked}
		}
	}
	c := s.batch[s.next]
	s.next++
	s.serve(c)
	return worker.Next{}
}
