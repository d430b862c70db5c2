package client

import "sync"

// Replayed events arrive faster than any program reads its channel. So the events that do not fit into the channel wait
// in a backlog. Later events queue behind them until the program has read the backlog.

const (
	// backlogBytesMax is enough for twice the event history that a server keeps by default.
	backlogBytesMax = 32 << 20
	// backlogEventBytes is the memory of an event without its path.
	backlogEventBytes = 48
)

// backlog feeds a channel from a goroutine, which runs only while there are events.
type backlog struct {
	to     chan<- Event
	stop   chan struct{}
	feeder sync.WaitGroup

	mu     sync.Mutex
	events []Event // the first one is being sent
	bytes  int
}

// sendOrQueue is like send(), for a watch that may have a backlog. Only a replayed event starts a backlog.
func (s *sink) sendOrQueue(e Event, replayed bool) {
	if s.ended {
		return
	}
	if s.backlog != nil && s.backlog.empty() && len(s.events) <= cap(s.events)/2 {
		s.endBacklog()
	}
	if free := cap(s.events) - len(s.events); s.backlog == nil && replayed && free <= 1 {
		s.backlog = &backlog{to: s.events, stop: make(chan struct{})}
	}
	if s.backlog == nil {
		s.send(e)
		return
	}
	s.backlog.add(e, s.resync())
}

// endBacklog drops the backlog, if there is one, and waits until it no longer uses the channel.
func (s *sink) endBacklog() {
	if s.backlog != nil {
		close(s.backlog.stop)
		s.backlog.feeder.Wait()
		s.backlog = nil
	}
}

func (b *backlog) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.events) == 0
}

// add queues e. If the backlog is full, add drops e, and makes sure that the last queued event is the given
// EventResync.
func (b *backlog) add(e, resync Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes >= backlogBytesMax {
		if b.events[len(b.events)-1].Type == EventResync {
			return
		}
		e = resync
	}
	b.events = append(b.events, e)
	b.bytes += backlogEventBytes + len(e.Path)
	if len(b.events) == 1 {
		b.feeder.Go(func() { b.feed(e) })
	}
}

// feed sends the events, beginning with e, until none is left.
func (b *backlog) feed(e Event) {
	for more := true; more; e, more = b.next() {
		select {
		case b.to <- e:
		case <-b.stop:
			return
		}
	}
}

// next removes the event that was sent, and returns the following one.
func (b *backlog) next() (e Event, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes -= backlogEventBytes + len(b.events[0].Path)
	b.events[0] = Event{}
	b.events = b.events[1:]
	if len(b.events) == 0 {
		b.events = nil
		return Event{}, false
	}
	return b.events[0], true
}
