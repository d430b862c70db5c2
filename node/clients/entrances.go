package clients

import (
	"bytes"
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func (s *Service) gate() auth.Gate { return auth.Gate{Logins: s.opt.Auth, Operators: s.opt.Operators} }

// Admit asks the gate about a client without a login, and logs a refusal.
func (s *Service) Admit(need auth.Need, from *auth.Connection, remote string) *auth.RefusalError {
	return s.logRefusal(s.gate().Admit(need, from, nil), remote)
}

// logRefusal logs and returns r, which may be nil.
func (s *Service) logRefusal(r *auth.RefusalError, remote string) *auth.RefusalError {
	if r != nil {
		s.refused("a client was refused: "+r.Cause, refusal{client: remote, setting: r.Setting})
	}
	return r
}

// may reports whether the gate admits the client. mu is held.
func (c *Conn) may(need auth.Need) bool { return c.s.gate().Admit(need, &c.from, c.idList) == nil }

// demand is may for a request that fails otherwise. It logs and returns the refusal. mu is held.
func (c *Conn) demand(need auth.Need) *auth.RefusalError {
	return c.s.logRefusal(c.s.gate().Admit(need, &c.from, c.idList), c.remote)
}

// MayNotOperate returns why the client may not manage the cluster, or "" if it may.
func (c *Conn) MayNotOperate() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch refusal := c.demand(auth.Manage); refusal {
	case nil:
		return ""
	case auth.ErrAddress:
		return c.from.Address + " is not in operators"
	default:
		return refusal.Cause
	}
}

// MayCauseWrite reports whether a client without a session may use the tree, or is an operator. It logs no refusal, because the
// caller answers others, too.
func (c *Conn) MayCauseWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.may(auth.UseTree) || c.may(auth.Manage)
}

// mayAsk reports whether a client may send this request while only operators are served. Others can only log in. mu is held.
func (c *Conn) mayAsk(op wire.OpCode) bool {
	switch op {
	case wire.OpAuth, wire.OpSASL, wire.OpPing, wire.OpCloseSession:
		return true
	}
	return c.demand(auth.Manage) == nil
}

// isInvitation reports whether a write creates the invitation of a server.
func isInvitation(op tree.Op, body []byte) bool {
	r := wire.NewReader(body)
	return (op == tree.OpCreateTTL || op == tree.OpCreate2) && bytes.HasPrefix(r.Buffer(), []byte(tree.PathInvitations))
}

// Govern returns an error unless a client with these credentials, as in an auth request, may use the admin commands that concern
// the whole server. Operators may. So may the owner of the root znode, as in ZooKeeper. But anyone can make up a login and take
// an open root, so the access lists of all other znodes must give the owner the permissions in everywhere.
func (s *Service) Govern(scheme string, credentials []byte, from *auth.Connection, remote string, everywhere wire.Perms) error {
	ids, err := s.opt.Auth.Identify(scheme, credentials, from)
	if err != nil {
		s.refused("a client of the admin commands could not log in", refusal{client: remote, cause: fmt.Errorf("%.100s", err.Error())})
		return err
	}
	gate, need := s.gate(), auth.UseTree
	if auth.IsSuper(ids) {
		need = auth.Connect // a request has only one login, and SASL cannot be that
	}
	refusal := gate.Admit(need, from, ids)
	if refusal == nil && gate.Admit(auth.Manage, from, ids) != nil && !s.owns(ids, everywhere) {
		refusal = auth.ErrNotOwner
	}
	if s.logRefusal(refusal, remote) != nil {
		return refusal
	}
	return nil
}

func (s *Service) owns(ids []tree.Identity, everywhere wire.Perms) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	t := s.state.Current().Tree
	who, anyone := &tree.Reader{Identities: tree.NewIdentities(ids), Settings: s.opt.Settings}, &tree.Reader{Settings: s.opt.Settings}
	return t.Governs(who) && !t.Governs(anyone) && t.AllowsEverywhere(who, everywhere)
}
