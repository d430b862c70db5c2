package clients

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Files reads the server's snapshots and log for clients (design note "Backups pull pieces"). Its caller holds no lock.
type Files interface {
	// ServeCopyRequest answers a wire.OpCopy. An error is a wire.ErrorCode if it is meant for the client.
	ServeCopyRequest(*wire.CopyRequest) (wire.CopyResponse, error)
	// BackupInvitationPath returns the invitation of the token with which a session has made this proof; "" for a wrong proof.
	BackupInvitationPath(session uint64, proof []byte) string
	// AdmitsBackup reports whether the token with this invitation may copy the data.
	AdmitsBackup(invitation string) bool
}

// copiesMax is how many pieces a server reads at a time. Further clients are told to ask again.
const copiesMax = 2

// pieceBytesMax returns the size of the largest piece that the server sends now. A piece counts as unread output until its client
// has it, so large ones take only a small part of that memory, and none once a quarter is in use.
func (s *Service) pieceBytesMax() int32 {
	const smallPieceBytes, share = 512 << 10, 8
	if s.unread.Bytes() > s.opt.UnreadBytesMax/4 {
		return smallPieceBytes
	}
	return int32(min(max(s.opt.UnreadBytesMax/share, smallPieceBytes), wire.CopyLargeBytesMax))
}

// tailWaitMax is how long a request for wire.CopyTail waits for a record. The connection's later requests wait too.
const tailWaitMax = time.Second / 2

// backupCopyState is the state of a connection that copies the data.
type backupCopyState struct {
	invitation string // of the token that it has proved
	logged     bool

	// The first request in the buffer:
	body  []byte
	code  wire.ErrorCode
	after zxid.Zxid // it waits for the record after this one
}

// logTailWaiters are the connections that wait for the next record.
type logTailWaiters struct {
	count   atomic.Int32 // saves the event loop the lock
	mu      sync.Mutex
	waiting []*Conn
}

func (t *logTailWaiters) add(c *Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.waiting, c) {
		t.waiting = append(t.waiting, c)
		t.count.Add(1)
	}
}

// wake is called after the event loop has applied records.
func (t *logTailWaiters) wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.waiting {
		c.socket.Wake()
	}
	t.waiting = nil
	t.count.Store(0)
}

// isBackupRequest reports whether a request needs a call of prepareBackupReply before it can be handled.
func isBackupRequest(payload []byte) bool {
	op := pipeline.OpOf(payload)
	return op == wire.OpCopy || op == wire.OpAuth && backupProof(payload[wire.RequestHeaderBytes:]) != nil
}

// backupProof returns the credentials of an auth request for wire.SchemeBackup; nil for any other.
func backupProof(body []byte) []byte {
	var p wire.AuthPacket
	r := wire.NewReader(body)
	if p.Decode(&r); !r.OK() || string(p.Scheme) != wire.SchemeBackup {
		return nil
	}
	return p.Auth
}

// prepareBackupReply prepares the reply to a request, or returns false if that should wait for the next record. It may wait for the
// disk, so the caller holds no lock.
func (c *Conn) prepareBackupReply(payload []byte) (isReady bool) {
	if c.copying == nil {
		c.copying = new(backupCopyState)
	}
	p, files, body := c.copying, c.s.opt.Files, payload[wire.RequestHeaderBytes:]
	isLogin := pipeline.OpOf(payload) == wire.OpAuth
	if isLogin {
		p.invitation = files.BackupInvitationPath(c.session.Load(), backupProof(body))
	}
	hasToken := p.invitation != "" && files.AdmitsBackup(p.invitation) // a lease may end at any time
	c.mu.Lock()
	c.client.SetHasBackupToken(hasToken)
	isClosing := c.stage >= flushing
	c.mu.Unlock()
	if isLogin {
		return true
	}
	var q wire.CopyRequest
	var res wire.CopyResponse
	res, p.code = c.readBackupChunk(body, &q)
	if p.code != wire.OK {
		p.body = nil
		return true
	}
	p.body, p.after = res.Append(nil), zxid.Zxid(q.Zxid)
	return q.Part != wire.CopyTail || res.Zxid > q.Zxid || isClosing || c.s.host.Now() >= c.in.LastArrival()+tailWaitMax
}

// pauseUntilNextApplied pauses the connection until the server has applied another record, or for at most tailWaitMax.
func (c *Conn) pauseUntilNextApplied() worker.State {
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.s.state.Current().Zxid > c.copying.after || c.stage >= flushing {
		return worker.Again
	}
	c.s.tails.add(c)
	return c.pause(flowcontrol.NextRecord)
}

// takePreparedCopyReply gives a request the reply that prepareBackupReply has prepared.
func (c *Conn) takePreparedCopyReply(r *pipeline.Request) {
	r.Body, r.Code, c.copying.body = c.copying.body, c.copying.code, nil
	r.At = c.s.host.Now() // a wait for the next record would distort the server's latencies
}

// readBackupChunk decodes a request into q, and answers it.
func (c *Conn) readBackupChunk(body []byte, q *wire.CopyRequest) (res wire.CopyResponse, code wire.ErrorCode) {
	r := wire.NewReader(body)
	q.Decode(&r)
	c.mu.Lock()
	byAddress, code := c.client.CheckBackupAccess(c.s.opt.PeersEncrypt)
	names := c.client.IdentityNames()
	c.mu.Unlock()
	switch {
	case code != wire.OK:
		return res, code
	case !r.OK():
		return res, r.Code()
	}
	defer c.s.copies.Add(-1)
	if c.s.copies.Add(1) > copiesMax {
		return res, wire.ErrThrottledOp
	}
	q.Bytes = min(q.Bytes, c.s.pieceBytesMax())
	res, err := c.s.opt.Files.ServeCopyRequest(q)
	if code, ok := errors.AsType[wire.ErrorCode](err); ok {
		return res, code
	}
	if err != nil {
		c.s.log.LogRefusal(clientlog.CopyFailed, c.client.Remote(), clientlog.Details{Cause: err})
		return res, wire.ErrSystem
	}
	if len(res.Data) > 0 && (!c.copying.logged || q.Part == wire.CopySnapshot && q.Offset == 0) {
		c.copying.logged = true
		c.s.opt.Log.Info().Str("client", c.client.Remote()).Str("identities", clientlog.PrintablePath(names)).
			Bool("token", c.copying.invitation != "").Msg("a client copies the data")
	}
	res.ByAddress = byAddress
	return res, wire.OK
}
