package flowcontrol

// State is the flow control of one connection. The zero value is a connection that is not paused, and has no pending replies.
type State struct {
	pause Reason
	woken bool // an event has ended the pause, but the connection has not stepped yet

	reader      reader
	readerUntil int64 // when a reader that is behind becomes overdue or stalled; see NoteFullOutput

	// deferred is set if the first request in the queue could be answered, but the connection's last step did not do
	// so. That step did not hold the lock of the server's replicated state, or it ran out of time or memory.
	deferred bool
}

// reader says how the client keeps up with its output.
//
// A server stops reading from a client that has not read its replies. But kazoo reads nothing while it sends a request,
// so with a long reply and a long request, each side would wait for the other. If the output stays full, the server
// therefore continues to read. It only queues the new requests, and neither answers nor submits them until the client
// has read the output.
type reader uint8

const (
	keepingUp reader = iota
	behind           // a request has found the output full
	overdue          // the output has been full for ReaderTimeout, but the queues have no space for further requests
	stalled          // the output has been full for ReaderTimeout, and further requests are only queued
)

// ReaderTimeout is how long, in nanoseconds, the server stops reading from a client whose output is full. A client that
// keeps reading its replies seldom leaves the output full for that long.
const ReaderTimeout = 100_000_000

// Backlog is what a connection has accepted, but not yet answered or sent.
type Backlog struct {
	Requests, RequestsMax int  // in its queue
	Bytes, BytesMax       int  // of these requests
	LongQueue             bool // this connection's queue is long enough to be paused when all queues are full
	AllQueuesFull         bool // the queues of all connections together are at their limit
	OutputFull            bool // the replies that the client has not read are at their limit
	WindowHasSpace        bool // its writes in flight are well below its window
}

// Pause begins a pause.
func (s *State) Pause(r Reason) {
	s.pause = r
	s.woken = false
}

// Resume ends the pause, because the connection steps again. It then decides again whether it must wait.
func (s *State) Resume() { s.Pause(None) }

// PauseReason returns the reason of the present pause, or None.
func (s *State) PauseReason() Reason { return s.pause }

// ClaimWakeup notes an event, and reports whether the caller must wake the connection. That is true at most once in each pause.
func (s *State) ClaimWakeup(e Event) bool {
	if s.pause == None || s.woken || e&(rules[s.pause].EndsAt|Closed) == 0 {
		return false
	}
	s.woken = true
	return true
}

// CountsAsAlive reports whether the client counts as active although the server hears nothing from it. ZooKeeper's C client
// sends no ping while it waits for a reply. So a client also counts as active while its requests or replies wait behind
// other output. This cannot keep a dead client alive: if it has stopped reading, its socket times out.
func (s *State) CountsAsAlive(closing, repliesWait bool) bool {
	if rules[s.pause].Alive {
		return true
	}
	return !closing && (s.reader == stalled || repliesWait || s.deferred)
}

// ReasonToPause returns why the backlog keeps the connection from accepting a request, or None. If the output is full, call
// NoteFullOutput first.
func (s *State) ReasonToPause(b Backlog) Reason {
	switch {
	case b.LongQueue && b.AllQueuesFull, b.Requests >= b.RequestsMax, b.Bytes >= b.BytesMax:
		return FullQueue
	case !b.OutputFull:
		return None
	case s.reader <= behind:
		return UnreadOutput
	case s.reader == overdue || b.AllQueuesFull:
		return FullQueue
	}
	return None
}

// ReasonToPauseLongFrame is ReasonToPause for a long request that has yet to claim its memory. A request that would only wait must
// not take memory that others could use. A client that has stopped reading could hold the memory for a long time if the
// queues fill up, so it gets none while other clients want it.
func (s *State) ReasonToPauseLongFrame(b Backlog, memoryInDemand bool) Reason {
	if b.Requests > 0 && b.AllQueuesFull {
		return FrameBehindQueue
	}
	if r := s.ReasonToPause(b); r != None {
		return r
	}
	if s.reader == stalled && memoryInDemand {
		return FrameOfStalledReader
	}
	return None
}

// AwaitsProgress reports whether BelowLowWater can end the present pause.
func (s *State) AwaitsProgress() bool { return rules[s.pause].EndsAt&Progress != 0 && !s.woken }

// BelowLowWater reports whether the backlog has shrunk enough for the event Progress. The connection waits for more
// space than one request needs, so that it is not woken for every request.
func (s *State) BelowLowWater(b Backlog) bool {
	switch {
	case s.pause == WriteWindow:
		return b.WindowHasSpace
	case s.pause == FrameBehindQueue && b.Requests > 0:
		return false
	case b.OutputFull || b.LongQueue && b.AllQueuesFull:
		return false
	}
	return b.Requests <= b.RequestsMax/2 && b.Bytes <= b.BytesMax/2
}

// NoteFullOutput notes that a request finds the output full.
func (s *State) NoteFullOutput(now int64, allQueuesFull bool) {
	switch {
	case s.reader == keepingUp:
		s.reader = behind
		s.readerUntil = now + ReaderTimeout
	case s.reader == stalled || now < s.readerUntil:
	case allQueuesFull:
		s.reader = overdue
	default:
		s.reader = stalled
	}
}

// SlowReaderDeadline returns the deadline of a pause for UnreadOutput.
func (s *State) SlowReaderDeadline() int64 { return s.readerUntil }

// MustOnlyEnqueue reports whether requests may be neither answered nor submitted until all replies are sent.
func (s *State) MustOnlyEnqueue() bool { return s.reader == stalled }

// NoteOutputDrained notes that all replies are sent. The argument says whether there are unanswered requests.
func (s *State) NoteOutputDrained(queued bool) {
	if s.reader == stalled && queued {
		s.deferred = true
	}
	s.reader = keepingUp
}

// SetDeferred sets whether the first request in the queue is left for later, although it could be answered.
func (s *State) SetDeferred(deferred bool) { s.deferred = deferred }

// Deferred returns what SetDeferred has set.
func (s *State) Deferred() bool { return s.deferred }
