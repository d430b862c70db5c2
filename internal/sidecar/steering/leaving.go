package steering

import "math/rand/v2"

// Answer is how a server has reacted to a survey, in which a balancer probes all servers at the same moment. Probes from different moments
// cannot be compared: when a network comes back, one server is always the first to answer.
type Answer uint8

// The answers.
const (
	Silent Answer = iota
	Alive         // it has reacted, if only by hanging up
	Ready         // it has said in the first half of the survey that it serves, and it may get clients
)

// Wait describes a connection whose server owes it an answer or a heartbeat.
type Wait struct {
	TimeoutMs int64 // of its session
	SilentMs  int64 // for how long it has waited without getting a byte
	QuietMs   int64 // the same, even without a request; 0 if its server sends no heartbeats
	MayMove   bool  // its client would lose nothing if another server took it
	Plain     bool  // its balancer moves no connections
}

// Idle clients give up if a ping is unanswered for a third of their timeout. A twelfth passes before the survey, a twelfth during it, and the
// move takes at most an eighth. Long timeouts do not wait that long, because servers remember only so many results.
const (
	surveyShare = 12
	surveyMsMin = 100
	surveyMsMax = 1500
)

// heartbeatLateMs is the silence after which a heartbeat is missing. With a survey, an idle client leaves a dead server within 5 s.
const heartbeatLateMs = 3000

// missesHeartbeat is false for a connection that cannot move, because only its client decides when to give up.
func (w Wait) missesHeartbeat() bool { return w.MayMove && w.QuietMs >= heartbeatLateMs }

// SurveyMs returns how long a survey for this connection may take.
func (w Wait) SurveyMs() int64 { return min(max(w.TimeoutMs/surveyShare, surveyMsMin), surveyMsMax) }

// NeedsSurvey reports whether the connection has waited long enough to suspect its server.
func (w Wait) NeedsSurvey() bool { return w.SilentMs >= w.SurveyMs() || w.missesHeartbeat() }

// Leaves decides after a survey whether the connection to the server ends. It takes the answer of that server, and the best one of the
// servers that could take the connection.
func (w Wait) Leaves(own, best Answer) bool {
	if own != Silent || best != Ready {
		return false
	}
	if w.MayMove {
		return w.SilentMs >= 2*w.SurveyMs() || w.missesHeartbeat()
	}
	if w.Plain { // as an idle client would; that leaves time to reconnect through the same address
		return w.SilentMs >= w.TimeoutMs/3
	}
	return w.SilentMs >= w.TimeoutMs*2/3
}

// Absence describes a connection that has moved away from its first server. It goes back, or a rolling restart would leave the last server
// without clients.
type Absence struct {
	TimeoutMs int64 // of its session
	CalmMs    int64 // for how long it has been where it is, while its first server was healthy
	DelayMs   int64 // from ReturnDelayMs
	Surplus   int   // how many more connections of this balancer its present server has than its first one
}

const (
	// returnDelayMsMin lets a server that has just started fill its histories, and show that it lasts.
	returnDelayMsMin = 10_000
	// returnTimeoutMsMin spares the sessions for which a slow move would end in a disconnect.
	returnTimeoutMsMin = 10_000
)

// ReturnDelayMs draws a connection's delay, so that not all return at once.
func ReturnDelayMs(random *rand.Rand) int64 {
	return returnDelayMsMin + random.Int64N(returnDelayMsMin)
}

// NeedsSurvey reports whether it is time to go back.
func (a Absence) NeedsSurvey() bool {
	return a.TimeoutMs >= returnTimeoutMsMin && a.CalmMs >= a.DelayMs && a.Surplus > 0
}

// Returns decides that after a survey. The present server must be ready too, because it takes the connection again if the first one refuses.
func (a Absence) Returns(own, home Answer) bool {
	return a.NeedsSurvey() && own == Ready && home == Ready
}
