// Package sidecar is a server's side of package resume. It lets a balancer take a connection away, and continues one that the
// balancer brings.
//
// Contract.
//
//   - A connection is continued exactly, or not at all. No third connection may have had its session in between, because that one's
//     client may rely on the earlier writes being dead.
//   - A session's password is no login. A connection gets the result of a write only if it has all identities of the writer.
//     Its address may differ where no right depends on that.
//   - The caller guards a Conn with the lock of its output, and sends what the methods add to that. Unless a method says otherwise, the
//     caller has also locked the state.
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
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/node/state"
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
	Owed    *usage.Reconnect
}

// Conn is a connection that a balancer has offered to carry.
type Conn struct {
	parts    Parts
	from     resume.Place // where the client is; empty for a new one, and once it has caught up
	accepted bool         // the balancer knows that this server takes part
	stays    bool         // it was told not to move the connection
	bound    bool         // it was told so ahead of the output; see Bind

	told   zxid.Zxid // the latest position that the balancer was told
	toldAt time.Duration
}

// New returns the Conn for the bytes after a connect request; nil if they offer nothing. It needs no lock.
func New(rest []byte, parts Parts) *Conn {
	from, offered := resume.Decode(rest)
	if !offered {
		return nil
	}
	return &Conn{parts: parts, from: from}
}

// Behind reports whether the connection continues another one, and has not caught up yet.
func (c *Conn) Behind() bool { return c.from != resume.Place{} }

// MayAttach reports whether it is worth taking the session from its connection.
func (c *Conn) MayAttach(wanted tree.Session) bool {
	if !c.Behind() {
		return true
	}
	current := c.parts.State.Current()
	if s, exists := current.Tree.Session(wanted.ID); !exists || s.Password != wanted.Password {
		return false
	}
	latest, _ := current.Results.Attached(wanted.ID)
	_, complete := c.receipts(wanted.ID, latest)
	return complete
}

// MayAccept repeats the check of MayAttach once this connection has the session, because another one may have got it in between.
// That cannot wait for CatchUp: a balancer that loses this server before then continues from the place that Accept has given it, and
// the next server would not see the other connection.
func (c *Conn) MayAccept(session uint64) bool {
	if !c.Behind() {
		return true
	}
	_, complete := c.receiptsAfterAttach(session)
	return complete
}

// receiptsAfterAttach is receipts for a connection that has got the session.
func (c *Conn) receiptsAfterAttach(session uint64) (receipts []resulthistory.Receipt, complete bool) {
	_, before := c.parts.State.Current().Results.Attached(session)
	return c.receipts(session, before)
}

// receipts returns the receipts that the client lacks, if the connection can be continued. previous is the transaction that gave the
// session to the last connection before this one.
func (c *Conn) receipts(session uint64, previous zxid.Zxid) (receipts []resulthistory.Receipt, complete bool) {
	position := zxid.Zxid(c.from.Position)
	if previous > zxid.Zxid(c.from.Attached) || !c.parts.Feed.CanContinue(session, position) {
		return nil, false
	}
	return c.parts.State.Current().Results.Receipts(session, position)
}

// Accept extends the frame that gives the client a global session, if this server takes part.
func (c *Conn) Accept(frame []byte) []byte {
	current := c.parts.State.Current()
	if current.Results == nil {
		return frame
	}
	c.accepted = true
	here := resume.Place{Position: int64(current.Zxid), Attached: int64(current.Zxid)}
	return wire.EndFrame(resume.Terms{Place: here, NamesState: true, Heartbeats: true}.Append(frame), 0)
}

// CatchUp sets the watches in the body of a setWatches2, and sends what the client lacks. It reports whether it could.
func (c *Conn) CatchUp(body []byte) (complete bool) {
	var req wire.SetWatches
	r := wire.NewReader(body)
	req.DecodePersistent(&r)
	if !r.OK() || !req.Whole() || req.RelativeZxid != c.from.Position {
		return false
	}
	receipts, complete := c.receiptsAfterAttach(c.parts.Who.Session())
	if !complete {
		return false
	}
	frames, allowed := resulthistory.Frames(receipts, c.parts.Who.Reader().Identities, c.hasRightsOf)
	if !allowed || c.exceedsReplyLimit(frames) {
		return false
	}
	c.parts.Feed.Continue(c.parts.Watcher.Continue(&req), frames)
	c.from = resume.Place{}
	return true
}

// hasRightsOf reports whether the client's address gives it every right that another one has. Servers see a balancer under different
// addresses if it has several networks, or is behind NAT.
func (c *Conn) hasRightsOf(address netip.Addr) bool {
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
	limit := c.parts.Who.Reader().ReplyBytesMax
	for _, frame := range receipts {
		if limit > 0 && len(frame)-wire.FrameHeaderBytes-resume.FingerprintBytes > limit {
			return true
		}
	}
	return false
}

// The position of a quiet connection must stay within what other servers remember, although they may be busy, or have just started.
// The notices are also heartbeats. They leave with the sweeps, at most a second apart, and a balancer misses them after 3 s.
const (
	positionLagMax = 10_000 // transactions
	positionAgeMax = 1750 * time.Millisecond
)

// Refresh tells the balancer the position if that is due. The event loop calls it between two batches, and needs no lock on the state.
func (c *Conn) Refresh(now time.Duration) (told bool) {
	if now-c.toldAt < positionAgeMax && c.parts.State.Applied() < c.told+positionLagMax {
		return false
	}
	c.toldAt = now
	return c.tell(c.parts.State.Applied())
}

// TellPosition tells the balancer that the output has all that the client gets for the transactions up to z.
func (c *Conn) TellPosition(z zxid.Zxid) (told bool) {
	return z > c.told && c.tell(z)
}

func (c *Conn) tell(z zxid.Zxid) (told bool) {
	if !c.accepted || c.Behind() {
		return false
	}
	c.told = z
	c.parts.Out.AddEvents(resume.AppendNotice(nil, resume.XidPosition, int64(z)))
	return true
}

// Stay tells the balancer that the end of the connection is meant for the client. It must follow every write that was carried out, but
// gets no reply, because later events would move the position past it. It needs no lock on the state.
func (c *Conn) Stay() (told bool) {
	if !c.accepted || c.stays {
		return false
	}
	c.stays = true
	c.parts.Out.AddEvents(resume.AppendNotice(nil, resume.XidStay, int64(resume.Closing)))
	return true
}

// Bind takes the bytes that the socket is about to get, and returns what it gets instead. If the connection has state that only this server
// knows, they begin with the notice to stay, which therefore precedes whatever has caused that state. It needs no lock on the state.
func (c *Conn) Bind(next []byte) []byte {
	if !c.accepted || c.bound {
		return next
	}
	if cause, found := c.ownState(); found {
		next, c.bound = c.parts.Out.PutFirst(resume.AppendNotice(nil, resume.XidStay, int64(cause)))
	}
	return next
}

// ownState looks for state that neither another server nor the balancer could restore. Whoever adds such state must list it here.
func (c *Conn) ownState() (cause resume.Cause, found bool) {
	switch {
	case c.parts.Who.RefusedByRules():
		return resume.RefusedByRule, true
	case *c.parts.Owed != usage.Reconnect{}:
		return resume.RefusedAtLimit, true
	}
	return 0, false
}
