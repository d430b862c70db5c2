package engine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// arrivalTime is how long a new leader lets its members connect and catch up, before it logs those that are missing.
	arrivalTime = 3 * time.Second

	// A member's absence is logged up to absenceBurst times in a row, and then once a minute.
	absenceBurst = 6
)

// absence says why a member is not in sync with its leader. The zero value means that it is in sync.
type absence struct {
	code    diagnosis.Code
	message string
	why     string
	lag     clock.Millis // 0 unless the member is connected and lags
}

// memberStatusLogger writes a leader's log of its members: when one leaves or falls behind, and when it is in sync again. Only
// the event loop uses it.
type memberStatusLogger struct {
	members map[zxid.ServerID]*memberState
}

type memberState struct {
	present bool          // it was in sync at the last check
	since   time.Duration // when its last absence began
	lostBy  string        // why its link has broken during this absence; "" if it has not
	logged  absence       // what the log says about it now

	unlogged int // absences that began since its last line
	lines    loglimit.Limiter
}

func (l *memberStatusLogger) stateFor(id zxid.ServerID, now time.Duration) *memberState {
	if l.members == nil {
		l.members = map[zxid.ServerID]*memberState{}
	}
	if l.members[id] == nil {
		l.members[id] = &memberState{since: now, lines: loglimit.Limiter{Burst: absenceBurst}}
	}
	return l.members[id]
}

// markAbsent logs that a member is absent, unless the log says so already, or the member has caused too many lines. In
// the second case, a later call logs it.
func (m *memberState) markAbsent(log *zerolog.Logger, state absence, now time.Duration) {
	if m.present {
		m.present = false
		m.since = now
		m.unlogged++
	}
	if state.message == m.logged.message || !m.lines.AllowAt(now) {
		return
	}
	line := log.Warn().EmbedObject(state.code).Str("why", state.why)
	if state.message == followerLags {
		line = line.Int64("lag_ms", int64(state.lag))
	}
	if m.unlogged > 1 {
		line = line.Int("times", m.unlogged)
	}
	line.Msg(state.message)
	m.logged = state
	m.unlogged = 0
}

func (m *memberState) markInSync(log *zerolog.Logger, now time.Duration) {
	if m.logged != (absence{}) {
		log.Info().Dur("after_ms", now-m.since).Msg("a member is in sync again")
	}
	m.present = true
	m.lostBy = ""
	m.logged = absence{}
}

func (e *Engine) shouldLogMemberStatus() bool {
	core := e.replica.Core()
	return core.IsLeader() && core.Serving() && core.Configuration() != nil && !e.Stopping()
}

// logMemberStatusChanges checks all members, if this server leads.
func (e *Engine) logMemberStatusChanges() {
	core, now := e.replica.Core(), e.host.Now()
	cfg := core.Configuration()
	if !e.shouldLogMemberStatus() {
		clear(e.health.memberLog.members)
		return
	}
	maps.DeleteFunc(e.health.memberLog.members, func(id zxid.ServerID, _ *memberState) bool { return cfg.Member(id) == nil })
	followers := core.Followers()
	for i := range cfg.Members {
		id := cfg.Members[i].ID
		if id == e.opt.Self.ID {
			continue
		}
		member := e.health.memberLog.stateFor(id, now)
		var follower *zab.FollowerStatus
		if i := slices.IndexFunc(followers, func(f zab.FollowerStatus) bool { return f.Server == id }); i >= 0 {
			follower = &followers[i]
		}
		switch {
		case follower != nil && follower.UpToDate:
			if !member.present {
				member.markInSync(e.loggerForPeer(id), now)
			}
		case !member.present && member.lostBy == "" && now-member.since < arrivalTime: // it may still be connecting
		case follower != nil && !follower.Behind && member.logged != (absence{}): // it is back, and catches up
		default:
			member.markAbsent(e.loggerForPeer(id), member.classifyAbsence(follower, core.Doubt(id, 0)), now)
		}
	}
}

// classifyAbsence returns the absence of a member that is not in sync. The argument 'follower' is nil if the member has no link.
func (m *memberState) classifyAbsence(follower *zab.FollowerStatus, doubt string) absence {
	switch {
	case follower != nil && follower.Behind:
		return absence{
			code:    diagnosis.NotInSync,
			message: followerLags,
			why:     "it " + cmp.Or(doubt, "is slow"),
			lag:     follower.Lag,
		}
	case m.lostBy != "":
		return absence{code: diagnosis.ServerDown, message: memberLeft, why: m.lostBy}
	case follower != nil:
		return absence{code: diagnosis.NotInSync, message: "a member is not in sync yet", why: "it is catching up"}
	case m.present || m.logged.code == diagnosis.NotInSync:
		const why = "this leader has closed the link, because the member was silent for too long or was refused"
		return absence{code: diagnosis.NoAnswer, message: memberLeft, why: why}
	}
	return absence{code: diagnosis.NoAnswer, message: cmp.Or(m.logged.message, "a member is missing"), why: "it has not connected to this leader"}
}

const (
	memberLeft   = "a member has left"
	followerLags = "a follower is no longer in sync; check its disk and its network"
)

// logLostLink logs at once that the link of a follower has broken. Call it before the core forgets the link.
func (e *Engine) logLostLink(link zab.LinkID, err error) {
	core := e.replica.Core()
	id, _ := core.Sender(link)
	if !e.shouldLogMemberStatus() || core.Configuration().Member(id) == nil {
		return
	}
	member := e.health.memberLog.stateFor(id, e.host.Now())
	member.lostBy = describeLostLink(err)
	member.markAbsent(e.loggerForPeer(id), absence{code: diagnosis.ServerDown, message: memberLeft, why: member.lostBy}, e.host.Now())
}

func describeLostLink(err error) string {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "it has closed the connection: it was stopped or killed, or no longer hears this leader"
	case errors.Is(err, peer.ErrReplaced):
		return "it has opened a new connection: it was restarted, or the old one has stalled"
	}
	return fmt.Sprint("the connection has failed: ", err)
}

func (e *Engine) loggerForPeer(id zxid.ServerID) *zerolog.Logger {
	return new(e.opt.Log.With().Uint32("server", uint32(id)).Logger())
}
