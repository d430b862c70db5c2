package sender

import (
	"math/bits"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// Group divides connections among senders, which work at the same time. A connection always has the same sender.
type Group[C any] struct {
	senders []*Sender[C]
	number  func(C) uint64
}

// StartGroup starts count workers, and at least one. number returns the serial number of a connection.
func StartGroup[C any](host worker.Host, count int, number func(C) uint64, serve func(C)) *Group[C] {
	g := &Group[C]{number: number}
	for range max(count, 1) {
		g.senders = append(g.senders, Start(host, serve))
	}
	return g
}

// Enqueue queues connections.
func (g *Group[C]) Enqueue(conns ...C) {
	if len(g.senders) == 1 {
		g.senders[0].Enqueue(conns...)
		return
	}
	for _, c := range conns {
		g.senderOf(c).Enqueue(c)
	}
}

// senderOf chooses a sender by Fibonacci hashing. With a simple modulo, half of the senders would be idle if each
// client opens a probing connection before its real one.
func (g *Group[C]) senderOf(c C) *Sender[C] {
	const goldenRatio = 0x9e3779b97f4a7c15
	i, _ := bits.Mul64(g.number(c)*goldenRatio, uint64(len(g.senders)))
	return g.senders[i]
}

// Close ends each worker when its queue is empty.
func (g *Group[C]) Close() {
	for _, s := range g.senders {
		s.Close()
	}
}
