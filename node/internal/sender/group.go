package sender

import "github.com/zabkeeper/zabkeeper/node/worker"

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

// Add queues connections.
func (g *Group[C]) Add(conns ...C) {
	if len(g.senders) == 1 {
		g.senders[0].Add(conns...)
		return
	}
	for _, c := range conns {
		g.senders[g.number(c)%uint64(len(g.senders))].Add(c)
	}
}

// Close ends each worker when its queue is empty.
func (g *Group[C]) Close() {
	for _, s := range g.senders {
		s.Close()
	}
}
