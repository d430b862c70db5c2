package flowcontrol

// Reason says why a connection is paused.
type Reason uint8

// The reasons.
const (
	None Reason = iota

	AwaitingLeader  // a new client waits for the end of an election
	AwaitingSession // its session is being created, or taken over
	Closing         // its last output is being sent

	LoopStalled // the event loop has not checked the leases in time
	NoLeader    // the server keeps its clients connected while it waits for a new leader
	Slowed      // an operator has limited the client's rate

	WritesInFlight // the server has too many writes in flight, or too many bytes of them
	WriteWindow    // the connection has as many writes in flight as it can have without delaying others
	FullQueue      // it has too many unanswered requests, or it has some and all queues together are too long

	UnreadOutput // the client has not read its replies

	FrameBehindQueue     // its long request would only wait in a queue, and the queues are full
	FrameOfStalledReader // it does not read, and its long request would hold memory that other clients need
	FrameMemory          // other long requests are being received

	WatchPermit // other connections are renewing or dropping many watches
	ReplyPermit // other connections are encoding long replies, or unread replies use too much memory

	NextRecord // a backup has all records, and has asked for the next

	Reasons // the number of reasons
)

// Event is something that can end a pause. Events can be combined.
type Event uint8

// The events.
const (
	Closed          Event = 1 << iota // the connection is closed, or begins to close; this ends every pause
	LeaderFound                       // the server has a leader again, or has stopped waiting for one
	LeasesChecked                     // the event loop runs again
	SessionDecided                    // the client has got its session, or must ask again
	SlowdownChanged                   // an operator has set or ended a slowdown
	Progress                          // the connection's own backlog has shrunk enough; see State.BelowLowWater
	Granted                           // a server-wide limit has capacity again, and has woken the connection's worker directly
)

// Rule describes the pauses for one reason.
type Rule struct {
	Name   string
	EndsAt Event
	// Timed is set if the pause also has a deadline, at which the connection checks its reason again.
	Timed bool
	// Alive is set if the client's session counts as active during the pause, because the server is not reading its
	// pings.
	Alive bool
}

var rules = [Reasons]Rule{
	None: {Name: "none"},

	AwaitingLeader:  {Name: "awaiting a leader", EndsAt: LeaderFound},
	AwaitingSession: {Name: "awaiting its session", EndsAt: SessionDecided | Granted},
	Closing:         {Name: "closing"},

	LoopStalled: {Name: "stalled event loop", EndsAt: LeasesChecked, Timed: true, Alive: true},
	NoLeader:    {Name: "no leader", EndsAt: LeaderFound, Alive: true},
	Slowed:      {Name: "slowed", EndsAt: SlowdownChanged, Timed: true, Alive: true},

	WritesInFlight: {Name: "writes in flight", EndsAt: Granted, Alive: true},
	WriteWindow:    {Name: "write window", EndsAt: Progress, Alive: true},
	FullQueue:      {Name: "full queue", EndsAt: Progress, Alive: true},

	UnreadOutput: {Name: "unread output", EndsAt: Progress, Timed: true, Alive: true},

	FrameBehindQueue:     {Name: "long request behind a queue", EndsAt: Progress, Alive: true},
	FrameOfStalledReader: {Name: "long request of a stalled reader", EndsAt: Progress, Timed: true, Alive: true},
	FrameMemory:          {Name: "memory for long requests", EndsAt: Granted, Alive: true},

	WatchPermit: {Name: "turn for watches", EndsAt: Granted, Alive: true},
	ReplyPermit: {Name: "turn for replies", EndsAt: Granted, Alive: true},

	NextRecord: {Name: "next record", EndsAt: Granted, Timed: true, Alive: true},
}

// Rule returns the reason's row of the table.
func (r Reason) Rule() Rule { return rules[r] }

func (r Reason) String() string { return rules[r].Name }
