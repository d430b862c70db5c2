package clients

import (
	"cmp"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// accessState is what a connection knows about the access rules. Its guard is in Conn.reader.
type accessState struct {
	rules     *access.Rules // for which the guard was made; nil if it must be made again
	refusedBy *access.Rules // the first rules that have refused the client; see Service.applyReloadedPolicy
	who       string        // its identities, for the log; "" until they are needed
}

// AccessRules returns the rules in force; nil for none.
func (s *Service) AccessRules() *access.Rules { return s.opt.Auth.Policy().Rules }

// guard returns the client's guard under the current rules, without an earlier refusal. It is nil if no rule applies to the client.
// mu is held.
func (c *Conn) guard() *access.Guard {
	if rules := c.s.AccessRules(); rules != c.access.rules {
		c.access.rules = rules
		c.reader.Guard = c.newGuard(rules)
	}
	c.reader.Guard.Take()
	return c.reader.Guard
}

func (c *Conn) newGuard(rules *access.Rules) *access.Guard {
	if c.from.Internal || auth.IsSuper(c.idList) {
		return nil
	}
	var ids []access.Identity
	for _, id := range c.idList {
		if id.Scheme == tree.SchemeAnyUser {
			id.Scheme = "sasl"
		}
		ids = append(ids, access.Identity(id))
	}
	return rules.Guard(ids)
}

// forgetGuard must be called when the client's identities change. mu is held.
func (c *Conn) forgetGuard() {
	c.reader.Guard = nil
	c.access = accessState{refusedBy: c.access.refusedBy}
}

// reportRefusal counts a refusal, and reports whether it is logged. mu is held.
func (c *Conn) reportRefusal(operation string, r access.Refusal) (logged bool) {
	if !r.Trial {
		c.access.refusedBy = cmp.Or(c.access.refusedBy, c.access.rules)
	}
	return c.s.reportRefusal(r, c.who(), firstRequest{client: c.remote, operation: operation, path: r.Path})
}

// reportRefusal counts a refusal of the client with these identities, and reports whether it is logged.
func (s *Service) reportRefusal(r access.Refusal, who string, first firstRequest) (logged bool) {
	n := notice{message: "an access rule has refused a client", who: who, rule: r.Rule, list: "read"}
	switch {
	case r.Rule == "":
		n.list = "admin rights"
		n.command = first.operation
	case r.Writes:
		n.list = "write"
	}
	if r.Trial {
		n.message = "an access rule on trial would have refused a client"
		s.Counters.AccessTrials.Add(1)
	} else {
		s.Counters.AccessRefused.Add(1)
	}
	return s.notices.add(n, first)
}

// who returns the client's identities for the log. mu is held.
func (c *Conn) who() string {
	if c.access.who == "" {
		c.access.who = publicNames(c.idList)
	}
	return c.access.who
}

// publicNames returns identities as the rules name them, but without hashes of passwords.
func publicNames(ids []tree.Identity) string {
	var names []string
	for _, id := range ids {
		if id.Scheme != tree.SchemeAnyUser {
			names = append(names, access.Identity(id).Public())
		}
	}
	return strings.Join(names, " ")
}

// reportRead reports what the guard has refused during a read, if anything. A refusal goes to the audit log only if it is
// also logged, because the audit log could otherwise fill up with reads and lose the entries for changes. mu is held.
func (c *Conn) reportRead(op wire.OpCode) {
	if !c.reader.Guard.Refused() {
		return
	}
	r := c.reader.Guard.Take()
	if logged := c.reportRefusal(op.String(), r); logged && !r.Trial {
		c.auditRefusal(op.String(), r)
	}
}

// reportEvents reports the events that the guard has withheld, if any. mu is held.
func (c *Conn) reportEvents() {
	if c.reader.Guard.Refused() {
		c.reportRefusal("event", c.reader.Guard.Take())
	}
}

// forbiddenWrite is a write that the rules refuse, in force or on trial, until it is answered.
type forbiddenWrite struct {
	access.Refusal
	step      int32  // the index of the refused operation in a multi
	mayExist  bool   // see tree.Forbidden
	auditName string // the operation's name in the audit log
}

// checkAccess gives a well-formed write its error if the rules in force refuse it. It is then never proposed. A refusal is reported
// at once, unless it depends on whether the znode exists. mu is held.
func (c *Conn) checkAccess(r *request, body []byte) {
	guard := c.guard()
	if guard == nil {
		return
	}
	op, _ := tree.OpFor(r.op)
	if c.managesMembers(op, body) {
		return
	}
	step := tree.CheckAccess(guard, r.op, body)
	if step == nil {
		return
	}
	r.forbidden = &forbiddenWrite{Refusal: guard.Take(), step: step.Index, mayExist: step.MayExist, auditName: op.AuditName()}
	if !step.MayExist {
		c.reportRefusal(r.op.String(), r.forbidden.Refusal)
	}
	if !r.forbidden.Trial {
		r.code = wire.ErrNoAuth
		r.body = body // so that the queue counts the memory of the refusal
	} else if !step.MayExist {
		r.forbidden = nil // nothing is left to decide
	}
}

// managesMembers reports whether a write changes the members or invites a server, and comes from an operator. mu is held.
func (c *Conn) managesMembers(op tree.Op, body []byte) bool {
	return (op == tree.OpReconfig || isInvitation(op, body)) && c.isAdmitted(auth.Manage)
}

// resolveForbidden ends a forbidden write once all earlier requests are answered. found tells whether its znode was there. The
// state is locked, and mu is held.
func (c *Conn) resolveForbidden(r *request, found bool) {
	f := r.forbidden
	if f.mayExist && found {
		r.code = wire.ErrNodeExists
		return
	}
	if f.mayExist {
		c.reportRefusal(r.op.String(), f.Refusal)
	}
	if !f.Trial {
		c.auditRefusal(f.auditName, f.Refusal)
	}
}

// exists reports whether there is a znode at the path. The state is locked.
func (s *Service) exists(path []byte) bool {
	request := wire.PathWatchRequest{Path: path}
	_, res := s.state.Current().Tree.Read(wire.OpExists, request.Append(nil), &tree.Reader{Identities: superIdentities}, nil)
	return res.Err == wire.OK
}

func (c *Conn) auditRefusal(operation string, r access.Refusal) {
	if c.s.opt.Audit == nil {
		return
	}
	e := c.entry(c.reader.Session)
	e.Operation = operation
	e.Znode = r.Path
	e.Result = Failure
	e.AccessRule = r.Rule
	c.s.opt.Audit(e)
}
