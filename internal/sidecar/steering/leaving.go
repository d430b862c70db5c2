package steering

import "math/rand/v2"

// Answer is how a server has reacted to a survey, in which a balancer probes all servers at the same moment. Probes from different moments
// cannot be compared: when a network comes back, one server is always the first to answer.
type Answer uint8

// The answers.
const (
	Silent Answer = iota
	Alive         // it has reacted, if only by hanging up
	Ready         // it said in the first half of the survey that it serves, and it may get clients
)

// Wait describes a connection whose server owes it a reply or a heartbeat.
type Wait struct {
	TimeoutMs int64 // the timeout of its session
	SilentMs  int64 // how long it has waited for a reply without receiving a byte
	QuietMs   int64 // time since the last byte, even with no request; 0 without heartbeats
	MayMove   bool  // its client would lose nothing if another server took it
	Plain     bool  // its balancer moves no connections
}

// The duration of a survey is a twelfth of the session timeout, within bounds. An idle client gives up if a ping gets
// no reply for a third of its timeout, and a move must be over by then: a twelfth passes before the survey, a twelfth
// during it, and the move takes at most an eighth. With a long timeout, surveyMsMax shortens both the survey and the
// wait before it, because servers remember only a limited number of results.
const (
	surveyShare = 12
	surveyMsMin = 100
	surveyMsMax = 1500
)

// heartbeatLateMs is the silence after which a heartbeat is missing. Including the survey that follows, an idle client
// leaves a dead server within 5 s.
const heartbeatLateMs = 3000

// missesHeartbeat reports whether a heartbeat is overdue. It is always false for a connection that cannot move, because
// in that case the client's own timeout decides when to give up.
func (w Wait) missesHeartbeat() bool { return w.MayMove && w.QuietMs >= heartbeatLateMs }

// SurveyMs returns how long a survey for this connection may take.
func (w Wait) SurveyMs() int64 { return min(max(w.TimeoutMs/surveyShare, surveyMsMin), surveyMsMax) }

// NeedsSurvey reports whether the connection has waited long enough to suspect its server.
func (w Wait) NeedsSurvey() bool { return w.SilentMs >= w.SurveyMs() || w.missesHeartbeat() }

// Leaves reports, after a survey, whether the balancer should close the connection to its server. The first argument is
// that server's Answer. The second is the best Answer among the servers that could take the connection.
func (w Wait) Leaves(own, best Answer) bool {
	if own != Silent || best != Ready {
		return false
	}
	if w.MayMove {
		return w.SilentMs >= 2*w.SurveyMs() || w.missesHeartbeat()
	}
	// Give up after a third of the timeout, as an idle client would. That leaves the client time to reconnect through
	// the same address.
	if w.Plain {
		return w.SilentMs >= w.TimeoutMs/3
	}
	return w.SilentMs >= w.TimeoutMs*2/3
}

// Absence describes a connection that has moved away from its first server. The connection must go back, because
// otherwise a rolling restart would leave the last server without clients.
type Absence struct {
	TimeoutMs int64 // the timeout of its session
	CalmMs    int64 // how long it has been on its present server while its first one was healthy
	DelayMs   int64 // from ReturnDelayMs
	Surplus   int   // how many more connections of this balancer its present server has than its first one
}

const (
	// returnDelayMsMin gives a server that has just started time to build up the histories of events and results that a
	// move needs, and to prove that it stays up.
	returnDelayMsMin = 10_000
	// returnTimeoutMsMin is the shortest session timeout with which a connection goes back. Connections with shorter
	// timeouts stay where they are, because a slow move would disconnect their clients.
	returnTimeoutMsMin = 10_000
)

// ReturnDelayMs returns a random delay for a connection, so that not all connections go back at once.
func ReturnDelayMs(random *rand.Rand) int64 {
	return returnDelayMsMin + random.Int64N(returnDelayMsMin)
}

// NeedsSurvey reports whether it is time for the connection to go back to its first server, which requires a survey.
func (a Absence) NeedsSurvey() bool {
	return a.TimeoutMs >= returnTimeoutMsMin && a.CalmMs >= a.DelayMs && a.Surplus > 0
}

// Returns reports, after a survey, whether the connection goes back to its first server. The argument 'home' is that
// server's Answer, and 'own' is the present server's. The present server must be ready too, because it takes the
// connection again if the first server refuses.
func (a Absence) Returns(own, home Answer) bool {
	return a.NeedsSurvey() && own == Ready && home == Ready
}
