package clients

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/access"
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

// isAdmitted reports whether the gate admits the client. mu is held.
func (c *Conn) isAdmitted(need auth.Need) bool {
	return c.s.gate().Admit(need, &c.from, c.idList) == nil
}

// requireAdmission asks the gate whether the client may make a request that has this need. It logs and returns the refusal,
// or returns nil. mu is held.
func (c *Conn) requireAdmission(need auth.Need) *auth.RefusalError {
	return c.s.logRefusal(c.s.gate().Admit(need, &c.from, c.idList), c.remote)
}

// MayNotOperate returns why the client may not manage the cluster, or "" if it may.
func (c *Conn) MayNotOperate() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return explain(c.requireAdmission(auth.Manage), &c.from)
}

// explain returns the cause of a refusal for the client; "" for nil.
func explain(refusal *auth.RefusalError, from *auth.Connection) string {
	switch refusal {
	case nil:
		return ""
	case auth.ErrAddress:
		return from.Address + " is not in operators"
	default:
		return refusal.Cause
	}
}

// MayCauseWrite reports whether a client without a session may use the tree, or is an operator. It logs no refusal,
// because the caller answers others, too.
func (c *Conn) MayCauseWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isAdmitted(auth.UseTree) || c.isAdmitted(auth.Manage)
}

// refuseIfHidden logs and returns the refusal of a request while only operators are served, or returns nil. Other clients
// can only log in. mu is held.
func (c *Conn) refuseIfHidden(op wire.OpCode) *auth.RefusalError {
	switch op {
	case wire.OpAuth, wire.OpSASL, wire.OpPing, wire.OpCloseSession:
		return nil
	}
	return c.requireAdmission(auth.Manage)
}

// isInvitation reports whether a write creates the znode that permits a new server to join the cluster.
func isInvitation(op tree.Op, body []byte) bool {
	if op != tree.OpCreateTTL && op != tree.OpCreate2 {
		return false
	}
	r := wire.NewReader(body)
	return bytes.HasPrefix(r.Buffer(), []byte(tree.PathInvitations))
}

// Govern returns an error unless a client with these credentials, as in an auth request, may use the admin commands
// that concern the whole server. Operators may. So may the owner of the root znode, as in ZooKeeper. But anyone can
// make up a login and take an open root, so the access lists of all other znodes must also give the owner the permissions in
// the parameter everywhere. Call AdmitCommand first.
func (s *Service) Govern(scheme string, credentials []byte, from *auth.Connection, remote string, everywhere wire.Perms) error {
	ids, err := s.opt.Auth.Identify(scheme, credentials, from)
	if err != nil {
		s.logFailedLogin(remote, err)
		return err
	}
	if refusal := s.admitToCommands(from, ids); refusal != nil {
		return s.logRefusal(refusal, remote)
	}
	if s.gate().Admit(auth.Manage, from, ids) != nil && !s.ownsTree(ids, everywhere) {
		return s.logRefusal(auth.ErrNotOwner, remote)
	}
	return nil
}

func (s *Service) logFailedLogin(remote string, err error) {
	s.refused("a client of the admin commands could not log in", refusal{client: remote, cause: fmt.Errorf("%.100s", err.Error())})
}

func (s *Service) admitToCommands(from *auth.Connection, ids []tree.Identity) *auth.RefusalError {
	if auth.IsSuper(ids) { // a request has only one login, so it cannot also have a SASL login
		return s.gate().Admit(auth.Connect, from, ids)
	}
	return s.gate().Admit(auth.UseTree, from, ids)
}

// AdmitCommand returns an error if the access rules keep a client with these credentials from an admin command that concerns all
// znodes.
func (s *Service) AdmitCommand(name, scheme string, credentials []byte, from *auth.Connection, remote string) error {
	verdict, hasRules := s.AccessRules().WholeTree()
	if !hasRules {
		return nil
	}
	ids, err := s.opt.Auth.Identify(scheme, credentials, from)
	switch refusal := s.admitToCommands(from, ids); {
	case err != nil:
		if scheme != "" {
			s.logFailedLogin(remote, err)
		}
	case refusal != nil:
		err = refusal
	case s.gate().Admit(auth.Manage, from, ids) != nil:
		err = errOnlyOperators
	default:
		return nil
	}
	if scheme != "ip" {
		ids = append([]tree.Identity{{Scheme: "ip", ID: from.Address}}, ids...)
	}
	return s.refuseWholeTree(verdict, err, publicNames(ids), firstRequest{client: remote, operation: name})
}

// AdmitWord is AdmitCommand for a four-letter word.
func (s *Service) AdmitWord(word string, c *Conn) error {
	verdict, hasRules := s.AccessRules().WholeTree()
	c.mu.Lock()
	defer c.mu.Unlock()
	refusal := s.gate().Admit(auth.Manage, &c.from, c.idList)
	if !hasRules || refusal == nil {
		return nil
	}
	return s.refuseWholeTree(verdict, errors.New(explain(refusal, &c.from)), c.who(), firstRequest{client: c.remote, operation: word})
}

// refuseWholeTree reports a refusal, and returns its cause unless the rules are on trial.
func (s *Service) refuseWholeTree(verdict access.Refusal, cause error, who string, first firstRequest) error {
	s.reportRefusal(verdict, who, first)
	if verdict.Trial {
		return nil
	}
	return cause
}

var errOnlyOperators = &auth.RefusalError{Cause: "this server has access rules, so only the super user and operators may do that",
	Setting: "super_digest"}

// ownsTree reports whether these identities own the root znode, and have these permissions on all znodes.
func (s *Service) ownsTree(ids []tree.Identity, everywhere wire.Perms) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	t := s.state.Current().Tree
	anyone := &tree.Reader{Settings: s.opt.Settings}
	if t.Governs(anyone) {
		return false // an open root has no owner
	}
	who := &tree.Reader{Identities: tree.NewIdentities(ids), Settings: s.opt.Settings}
	return t.Governs(who) && t.AllowsEverywhere(who, everywhere)
}
