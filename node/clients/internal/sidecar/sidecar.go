// Package sidecar is a server's side of package resume, the protocol with which a sidecar (a local load balancer) moves
// a client's connection to another server without the client noticing. It lets a sidecar move a connection away, and
// resumes one that a sidecar brings here.
//
// Contract.
//
//   - A connection is resumed exactly, or not at all. No third connection may have had the session in between, because
//     the client of that third connection may rely on the earlier writes never being applied.
//   - Knowing a session's password does not count as a login. A connection gets the result of a write only if it has
//     all identities of the writer. Its address may differ if no permission depends on the difference.
//   - The caller guards a Conn with the same lock as the connection's output, and sends what the methods add to the
//     output. Unless a method says otherwise, the caller has also locked the state.
package sidecar

import (
	"iter"
	"net/netip"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/events"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/watches"
	"github.com/zabkeeper/zabkeeper/node/internal/resulthistory"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Parts are the parts of a connection that a Conn works with.
type Parts struct {
	State   *state.Shared
	Who     *identity.Client
	Out     *output.Output
	Feed    *events.Feed
	Watcher *watches.Watcher
	Owed    *usage.ReconnectThreshold
}

// Conn is a connection that a sidecar has offered to move between servers. Its position is the zxid up to which the
// client has all its events and the replies to its writes.
type Conn struct {
	parts    Parts
	from     resume.Checkpoint // where to resume; empty for a new connection, and once it is resumed
	accepted bool              // the sidecar knows that this server supports the protocol
	stays    bool              // the sidecar was told not to move the connection; see ForbidResume
	bound    bool              // a notice that the connection must stay was put ahead of other output; see PrependStayNoticeIfNeeded

	sent   zxid.Zxid // the latest position that the sidecar was told
	toldAt time.Duration
}

// ParseOffer returns a Conn if the bytes after a connect request have a sidecar's offer, and otherwise nil. It needs no lock.
func ParseOffer(rest []byte, parts Parts) *Conn {
	from, offered := resume.Decode(rest)
	if !offered {
		return nil
	}
	return &Conn{parts: parts, from: from}
}

// Resuming reports whether the connection continues one from another server, and has yet to get what its client has
// missed.
func (c *Conn) Resuming() bool { return c.from != resume.Checkpoint{} }

// MayTakeOverSession reports whether to take the session away from its present connection. That is pointless if this server
// could not resume the connection afterwards.
func (c *Conn) MayTakeOverSession(wanted tree.Session) bool {
	if !c.Resuming() {
		return true
	}
	current := c.parts.State.Current()
	if s, exists := current.Tree.Session(wanted.ID); !exists || s.Password != wanted.Password {
		return false
	}
	latest, _ := current.Results.AttachZxids(wanted.ID)
	_, complete := c.missedReplies(wanted.ID, latest)
	return complete
}

// MayResumeSession repeats the check of MayTakeOverSession once this connection has the session, because another connection may have
// got the session in between. The check cannot be left to Resume: if the sidecar lost this server between AppendResumeTerms and
// Resume, it would continue from the place that AppendResumeTerms has given it, and the next server would not notice the other
// connection.
func (c *Conn) MayResumeSession(session uint64) bool {
	if !c.Resuming() {
		return true
	}
	_, complete := c.missedRepliesAfterAttach(session)
	return complete
}

// missedRepliesAfterAttach is like missedReplies, but for a connection that already has the session.
func (c *Conn) missedRepliesAfterAttach(session uint64) (receipts []resulthistory.Receipt, complete bool) {
	_, before := c.parts.State.Current().Results.AttachZxids(session)
	return c.missedReplies(session, before)
}

// missedReplies returns the receipts (replies to earlier writes) that the client lacks, and reports whether the connection
// can be resumed. The argument 'previous' is the transaction that gave the session to the last connection before this
// one.
func (c *Conn) missedReplies(session uint64, previous zxid.Zxid) (receipts []resulthistory.Receipt, complete bool) {
	position := zxid.Zxid(c.from.Position)
	if previous > zxid.Zxid(c.from.Attached) || !c.parts.Feed.CanReplayAfter(session, position) {
		return nil, false
	}
	return c.parts.State.Current().Results.ResultsAfter(session, position)
}

// AppendResumeTerms appends this server's resume.Terms to the frame that gives the client a global session, if this server keeps
// the results that are needed to resume connections.
func (c *Conn) AppendResumeTerms(frame []byte) []byte {
	current := c.parts.State.Current()
	if current.Results == nil {
		return frame
	}
	c.accepted = true
	here := resume.Checkpoint{Position: int64(current.Zxid), Attached: int64(current.Zxid)}
	return wire.EndFrame(resume.Terms{Checkpoint: here, Heartbeats: true}.Append(frame), 0)
}

// Resume sets the watches in the body of a setWatches2, and sends the events and replies that the client lacks. It
// reports whether it could.
func (c *Conn) Resume(body []byte) (complete bool) {
	var req wire.SetWatches
	r := wire.NewReader(body)
	req.DecodePersistent(&r)
	if !r.OK() || !req.Whole() || req.RelativeZxid != c.from.Position {
		return false
	}
	receipts, complete := c.missedRepliesAfterAttach(c.parts.Who.Session())
	if !complete {
		return false
	}
	frames, allowed := resulthistory.EncodeIfAuthorized(receipts, c.parts.Who.TreeReader().Identities, c.hasIPRightsOf)
	if !allowed || c.exceedsReplyLimit(frames) {
		return false
	}
	c.parts.Feed.QueueMissedEventsAndReplies(c.parts.Watcher.RestoreWatches(&req), frames)
	c.from = resume.Checkpoint{}
	return true
}

// hasIPRightsOf reports whether the client's address gives it every right that the other address gives. Servers see a
// sidecar under different addresses if it has several networks, or is behind NAT.
func (c *Conn) hasIPRightsOf(address netip.Addr) bool {
	own, err := netip.ParseAddr(c.parts.Who.Address())
	t := c.parts.State.Current().Tree
	if err != nil || t.DroppedNetworks() {
		return false
	}
	for _, networks := range []iter.Seq[netip.Prefix]{t.Networks, c.parts.Who.Rules().Networks} {
		for network := range networks {
			if network.Contains(address) && !network.Contains(own) {
				return false
			}
		}
	}
	return true
}

// exceedsReplyLimit reports whether the client's previous server would have sent an error instead of one of these replies.
func (c *Conn) exceedsReplyLimit(receipts [][]byte) bool {
	limit := c.parts.Who.TreeReader().ReplyBytesMax
	for _, frame := range receipts {
		if limit > 0 && len(frame)-wire.FrameHeaderBytes-resume.FingerprintBytes > limit {
			return true
		}
	}
	return false
}

// The server regularly tells the sidecar the position of an idle connection. That position must stay within the history
// that other servers remember, although they may be busy, or have just started. These notices also serve as heartbeats.
// They are sent by clients.Service.SweepTimeouts, which runs at least once a second. A sidecar assumes that the server has
// failed if it gets no notice for 3 s.
const (
	positionLagMax = 10_000 // transactions
	positionAgeMax = 1750 * time.Millisecond
)

// SendPositionIfDue tells the sidecar the position if that is due. The event loop calls it between two batches, and needs no lock
// on the state.
func (c *Conn) SendPositionIfDue(now time.Duration) (sent bool) {
	if now-c.toldAt < positionAgeMax && c.parts.State.Applied() < c.sent+positionLagMax {
		return false
	}
	c.toldAt = now
	return c.sendPosition(c.parts.State.Applied())
}

// SendResumeZxid tells the sidecar that the output so far includes all of this client's replies and events for the
// transactions up to z.
func (c *Conn) SendResumeZxid(z zxid.Zxid) (sent bool) {
	return z > c.sent && c.sendPosition(z)
}

func (c *Conn) sendPosition(z zxid.Zxid) (sent bool) {
	if !c.accepted || c.Resuming() {
		return false
	}
	c.sent = z
	c.parts.Out.AddEvents(resume.AppendNotice(nil, resume.XidPosition, int64(z)))
	return true
}

// ForbidResume tells the sidecar to pass the end of the connection on to the client, instead of resuming it elsewhere. Call it
// after every write that was applied but gets no reply, because later events would move the position past that write.
// It needs no lock on the state.
func (c *Conn) ForbidResume() (sent bool) {
	if !c.accepted || c.stays {
		return false
	}
	c.stays = true
	c.parts.Out.AddEvents(resume.AppendNotice(nil, resume.XidStay, int64(resume.Closing)))
	return true
}

// PrependStayNoticeIfNeeded ties the connection to this server if the connection has state that only this server knows. It takes the bytes
// that the socket is about to get, and returns the bytes to send instead. If there is such state, these begin with a
// notice that the connection must stay. So the notice always precedes the reply or event that has caused the state.
// It needs no lock on the replicated state.
func (c *Conn) PrependStayNoticeIfNeeded(next []byte) []byte {
	if !c.accepted || c.bound {
		return next
	}
	if cause, found := c.findServerLocalState(); found {
		next, c.bound = c.parts.Out.Prepend(resume.AppendNotice(nil, resume.XidStay, int64(cause)))
	}
	return next
}

// findServerLocalState looks for state that neither another server nor the sidecar could restore. If you add such state to a
// connection, list it here.
func (c *Conn) findServerLocalState() (cause resume.Cause, found bool) {
	switch {
	case c.parts.Who.RefusedByRules():
		return resume.RefusedByRule, true
	case *c.parts.Owed != usage.ReconnectThreshold{}:
		return resume.RefusedAtLimit, true
	}
	return 0, false
}
