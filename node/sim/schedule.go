package sim

// event is something that happens at a simulated time.
type event struct {
	at  int64 // microseconds
	seq uint64
	do  func()
}

func (e *event) before(o *event) bool { return e.at < o.at || e.at == o.at && e.seq < o.seq }

// schedule is the queue of future events. Events at the same time happen in the order in which they
// were added. It does not use container/heap, which allocates for every event.
type schedule struct {
	now    int64
	seq    uint64
	events []event
}

func (s *schedule) after(us int64, do func()) {
	s.seq++
	s.events = append(s.events, event{s.now + max(us, 0), s.seq, do})
	for i := len(s.events) - 1; i > 0; {
		parent := (i - 1) / 2
		if !s.events[i].before(&s.events[parent]) {
			break
		}
		s.events[i], s.events[parent] = s.events[parent], s.events[i]
		i = parent
	}
}

// step runs the next event. It returns false if there is none.
func (s *schedule) step() bool {
	if len(s.events) == 0 {
		return false
	}
	next, last := s.events[0], len(s.events)-1
	s.events[0], s.events[last] = s.events[last], event{}
	s.events = s.events[:last]
	for i := 0; ; {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < last; child++ {
			if s.events[child].before(&s.events[least]) {
				least = child
			}
		}
		if least == i {
			break
		}
		s.events[i], s.events[least] = s.events[least], s.events[i]
		i = least
	}
	s.now = next.at
	next.do()
	return true
}
