package clients

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/wire"
)

func newServerWithResults(t *testing.T) *server {
	return newServerWithHistory(t, 1<<20, func(o *Options) { o.ResultHistoryBytes = 1 << 20 })
}

// offer sends a balancer's connect request.
func (p *peer) offer(session wire.ConnectResponse, from resume.Checkpoint) {
	req := wire.ConnectRequest{TimeoutMs: 10_000, SessionID: session.SessionID, Password: session.Password[:], HasReadOnly: true}
	p.in = wire.EndFrame(from.Append(req.Append(wire.BeginFrame(nil))), 0)
}

// readPlace reads the answer to offer. The place is empty if the server does not take part.
func (p *peer) readPlace() (session wire.ConnectResponse, place resume.Checkpoint) {
	n := wire.FrameHeaderBytes + binary.BigEndian.Uint32(p.out)
	r := wire.NewReader(p.out[wire.FrameHeaderBytes:n])
	p.out = p.out[n:]
	session.Decode(&r)
	place, _ = resume.Decode(r.Rest())
	return session, place
}

func (srv *server) carry(session wire.ConnectResponse, from resume.Checkpoint) (*peer, wire.ConnectResponse, resume.Checkpoint) {
	p := srv.dial()
	p.offer(session, from)
	srv.settle()
	session, place := p.readPlace()
	return p, session, place
}

func (p *peer) resumeWatches(from resume.Checkpoint) []string {
	p.write(wire.XidSetWatches, wire.OpSetWatches2, renewalOfRoot(from.Position))
	p.srv.settle()
	return p.replies()
}

func TestContinuedConnectionGetsEventsAndReceiptsInOrder(t *testing.T) {
	srv := newServerWithResults(t)
	old, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	old.write(1, wire.OpCreate, create("/a", 0))
	old.write(2, wire.OpCreate, create("/a", 0))
	old.write(3, wire.OpSetData, set("/a"))
	srv.settle()

	next, _, _ := srv.carry(session, from)
	require.Equal(t, []string{"event", "-20:0", "-20:-110", "event", "-20:0", "-8:0"}, next.resumeWatches(from))
}

func TestSessionIsNotTakenFromAThirdConnection(t *testing.T) {
	srv := newServerWithResults(t)
	_, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	third := srv.dial()
	third.connect(session)

	_, answer, _ := srv.carry(session, from)
	require.Zero(t, answer.SessionID)
	require.False(t, third.writeClosed)
}

// A balancer continues from the place of the latest answer. If it got one here, and then lost this connection before the catch-up,
// the next server would not see that a third connection has had the session.
func TestThirdConnectionThatAttachesFirstPreventsTheMove(t *testing.T) {
	srv := newServerWithResults(t)
	_, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	third, next := srv.dial(), srv.dial()
	third.offer(session, resume.Checkpoint{})
	next.offer(session, from)
	for third.step() || next.step() { // both attaches are submitted before either is applied
	}
	srv.settle()

	answer, place := next.readPlace()
	require.Zero(t, answer.SessionID)
	require.Zero(t, place)
	require.True(t, next.writeClosed)
	_, answer, _ = srv.carry(session, from)
	require.Zero(t, answer.SessionID, "a second attempt")
}

func TestPlaceBeforeTheSessionIsRefused(t *testing.T) {
	srv := newServerWithResults(t)
	srv.connected().causeEvents(3)
	_, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	from.Position -= 2

	_, answer, _ := srv.carry(session, from)
	require.Zero(t, answer.SessionID)
}

func TestServerWithoutResultsTakesNoPart(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20)
	p, session, place := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	require.NotZero(t, session.SessionID)
	require.Zero(t, place)

	_, answer, _ := srv.carry(session, resume.Checkpoint{Position: session.SessionID, Attached: session.SessionID})
	require.Zero(t, answer.SessionID)

	srv.now += 3 * time.Second
	srv.service.SweepTimeouts(time.Second)
	p.conn.closeGracefully()
	srv.settle()
	require.Empty(t, p.replies())
}

func TestNoticesForTheBalancer(t *testing.T) {
	for name, test := range map[string]struct {
		act    func(*server, *peer)
		frames []string
		closes bool
	}{
		"a quiet connection": {func(srv *server, _ *peer) {
			srv.now += 3 * time.Second
			srv.service.SweepTimeouts(time.Second)
		}, []string{"-21:0"}, false},
		"a drain":             {func(srv *server, _ *peer) { srv.service.StopAccepting()() }, []string{"-21:0"}, true},
		"shedding":            {func(srv *server, _ *peer) { srv.service.ShedConnections(100) }, nil, true},
		"a deliberate ending": {func(_ *server, p *peer) { p.conn.closeGracefully() }, []string{"-22:0"}, true},
	} {
		srv := newServerWithResults(t)
		p, _, _ := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
		srv.connected().causeEvents(1)
		test.act(srv, p)
		srv.settle()
		require.Equal(t, test.frames, p.replies(), name)
		require.Equal(t, test.closes, p.writeClosed, name)
	}
}

func TestWriteWithoutAReplyPreventsAMove(t *testing.T) {
	srv := newServerWithResults(t)
	p, _, _ := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	p.sendSpace = 0
	p.write(1, wire.OpGetData, get("/"))
	srv.settle()
	p.write(2, wire.OpCreate, create("/a", 0))
	p.write(3, wire.OpCreate, []byte("malformed"))
	p.write(4, wire.OpCreate, create("/b", 0))
	for p.step() {
	}
	srv.service.ShedConnections(100)
	srv.settle()
	p.allowOutput(1 << 20)
	srv.settle()

	require.Equal(t, []string{"1:0", "2:0", "-22:0"}, p.replies())
}

func TestSessionsPasswordAloneGetsNoResult(t *testing.T) {
	srv := newServerWithResults(t)
	old, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	old.expect(wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("anna:secret")}).Append(nil), wire.OK)
	old.expect(wire.OpCreate, create("/a", 0), wire.OK)

	next, _, _ := srv.carry(session, from)
	require.Equal(t, []string{"-22:0"}, next.resumeWatches(from))
}

func TestNoticePrecedesTheStateThatItNames(t *testing.T) {
	for name, test := range map[string]struct {
		trial  bool
		cause  func(*sharedServer, *peer)
		frames []string
	}{
		"a refused read": {false, func(_ *sharedServer, p *peer) { p.write(1, wire.OpGetData, get("/t/a")) }, []string{"-22:0", "1:-102", "2:0"}},
		"a trial":        {true, func(_ *sharedServer, p *peer) { p.write(1, wire.OpGetData, get("/t/a")) }, []string{"1:0", "2:0"}},
		"a limit":        {false, func(_ *sharedServer, p *peer) { p.conn.disconnectWhenUsageBelow(usage.Tree, 1) }, []string{"-22:0", "2:0"}},
		"a withheld event": {false, func(srv *sharedServer, p *peer) {
			p.expect(wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte("/t/a")}).Append(nil), wire.OK)
			srv.loggedInAs("a", "pw").expect(wire.OpSetData, set("/t/a"), wire.OK)
		}, []string{"-22:0", "2:0"}},
	} {
		srv := newSharedServer(t, func(o *Options) { o.ResultHistoryBytes = 1 << 20 })
		rule := ruleFor("/t/a", "a")
		rule.Trial = test.trial
		srv.setRules(rule)
		p, _, _ := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
		test.cause(srv, p)
		p.write(2, wire.OpGetData, get("/t/b"))
		srv.settle()
		require.Equal(t, test.frames, p.replies(), name)
		p.expect(wire.OpGetData, get("/t/b"), wire.OK)
	}
}

func TestIdleServerSendsHeartbeats(t *testing.T) {
	srv := newServerWithResults(t)
	p, _, _ := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
	for range 6 {
		srv.now += time.Second
		srv.service.SweepTimeouts(time.Second)
		srv.settle()
	}
	require.Equal(t, []string{"-21:0", "-21:0", "-21:0"}, p.replies())
}

// The writer has the address 10.0.0.1, and continues from 10.0.0.2.
func TestAnotherAddressGetsResultsUnlessItHasFewerRights(t *testing.T) {
	for name, test := range map[string]struct {
		acl, rule      string
		deleted, moves bool
	}{
		"nothing names an address": {moves: true},
		"both have the rights":     {acl: "10.0.0.0/8", rule: "10.0.0.0/8", moves: true},
		"neither has them":         {acl: "10.0.0.3", rule: "10.0.0.3", moves: true},
		"an ACL names the writer":  {acl: "10.0.0.1"},
		"an ACL has named it":      {acl: "10.0.0.1", deleted: true},
		"a rule names it":          {rule: "10.0.0.1"},
	} {
		srv := newSharedServer(t, func(o *Options) { o.ResultHistoryBytes = 1 << 20 })
		srv.service.state.Current().Tree.KeepEvents(1 << 20)
		if test.rule != "" {
			member, err := access.ParseMember("ip:" + test.rule)
			require.NoError(t, err)
			srv.setRules(access.Rule{Path: "/t/a", Write: []access.Member{member}})
		}
		acl := wire.WorldAnyone(wire.PermAll)
		if test.acl != "" {
			acl.ID = wire.ID{Scheme: "ip", ID: test.acl}
		}
		old, session, from := srv.carry(wire.ConnectResponse{}, resume.Checkpoint{})
		old.expect(wire.OpCreate, (&wire.CreateRequest{Path: []byte("/a"), ACL: wire.NewACLs(acl)}).Append(nil), wire.OK)
		if test.deleted {
			old.expect(wire.OpDelete, wire.AppendInt(wire.AppendString(nil, "/a"), -1), wire.OK)
		}

		next := &peer{srv: srv.server, sendSpace: 1 << 30, awake: true}
		next.conn = srv.service.Open(next, auth.Connection{Address: "10.0.0.2"}, "10.0.0.2:5")
		srv.clients = append(srv.clients, next)
		next.offer(session, from)
		srv.settle()
		next.readPlace()
		if test.moves {
			require.Contains(t, next.resumeWatches(from), "-20:0", name)
		} else {
			require.Equal(t, []string{"-22:0"}, next.resumeWatches(from), name)
		}
	}
}
