package clients

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Files reads the server's snapshots and log for clients (design note "Backups pull pieces"). Its caller holds no lock.
type Files interface {
	// Copy answers a wire.OpCopy. An error is a wire.ErrorCode if it is meant for the client.
	Copy(*wire.CopyRequest) (wire.CopyResponse, error)
	// BackupInvitation returns the invitation of the token with which a session has made this proof; "" for a wrong proof.
	BackupInvitation(session uint64, proof []byte) string
	// AdmitsBackup reports whether the token with this invitation may copy the data.
	AdmitsBackup(invitation string) bool
}

// copiesMax is how many pieces a server reads at a time. Further clients are told to ask again.
const copiesMax = 2

// copying is the state of a connection that copies the data.
type copying struct {
	invitation string // of the token that it has proved
	logged     bool
	// The reply to the first request in the buffer, if isReady is set:
	isReady bool
	body    []byte
	code    wire.ErrorCode
}

// awaitsFiles reports whether a request needs a call of consultFiles before it can be handled.
func (c *Conn) awaitsFiles(payload []byte) bool {
	if len(payload) < wire.RequestHeaderBytes || c.copying != nil && c.copying.isReady {
		return false
	}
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

// consultFiles prepares the reply to a request. It may wait for the disk, so the caller holds no lock.
func (c *Conn) consultFiles(payload []byte) {
	if c.copying == nil {
		c.copying = new(copying)
	}
	p, files, body := c.copying, c.s.opt.Files, payload[wire.RequestHeaderBytes:]
	p.isReady, p.body, p.code = true, nil, wire.OK
	isLogin := pipeline.OpOf(payload) == wire.OpAuth
	if isLogin {
		p.invitation = files.BackupInvitation(c.session.Load(), backupProof(body))
	}
	hasToken := p.invitation != "" && files.AdmitsBackup(p.invitation) // a lease may end at any time
	c.mu.Lock()
	c.client.SetBackupToken(hasToken)
	c.mu.Unlock()
	if !isLogin {
		p.body, p.code = c.readPiece(body)
	}
}

func (c *Conn) readPiece(body []byte) ([]byte, wire.ErrorCode) {
	var q wire.CopyRequest
	r := wire.NewReader(body)
	q.Decode(&r)
	c.mu.Lock()
	byAddress, code := c.client.MayCopy(c.s.opt.PeersEncrypt)
	names := c.client.Names()
	c.mu.Unlock()
	switch {
	case code != wire.OK:
		return nil, code
	case !r.OK():
		return nil, r.Code()
	}
	defer c.s.copies.Add(-1)
	if c.s.copies.Add(1) > copiesMax {
		return nil, wire.ErrThrottledOp
	}
	res, err := c.s.opt.Files.Copy(&q)
	if code, ok := errors.AsType[wire.ErrorCode](err); ok {
		return nil, code
	}
	if err != nil {
		c.s.log.Refuse(clientlog.CopyFailed, c.client.Remote(), clientlog.Details{Cause: err})
		return nil, wire.ErrSystem
	}
	if len(res.Data) > 0 && (!c.copying.logged || q.Part == wire.CopySnapshot && q.Offset == 0) {
		c.copying.logged = true
		c.s.opt.Log.Info().Str("client", c.client.Remote()).Str("identities", clientlog.PrintablePath(names)).
			Bool("token", c.copying.invitation != "").Msg("a client copies the data")
	}
	res.ByAddress = byAddress
	return res.Append(nil), wire.OK
}

// forgetReply is called after each request.
func (p *copying) forgetReply() {
	if p != nil {
		p.isReady, p.body = false, nil
	}
}
