package identity

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// AuthorizeAdminOrRootOwner returns an error unless a client with these credentials may use the admin commands for the whole server. The
// client must be an operator with the given right, or else own the root znode and have the given permissions on all znodes. If access rules
// are enforced, it must be an operator.
func (a *Authorizer) AuthorizeAdminOrRootOwner(need auth.Action, scheme string, credentials []byte, from *auth.Connection, remote string,
	everywhere wire.Perms,
) error {
	ids, err := a.providers.Identify(scheme, credentials, from)
	if err != nil {
		a.logFailedLogin(remote, err)
		return err
	}
	if refusal := a.checkRequiredLogin(from, ids); refusal != nil {
		return a.logRefusal(refusal, remote)
	}
	switch refusal := a.admit(need, from, ids); {
	case refusal == nil, !a.Rules().Enforced() && a.hasPermsOnWholeTree(ids, everywhere):
		return nil
	case refusal == auth.ErrAddressIsNoKey:
		return a.logRefusal(refusal, remote)
	case a.Rules().Enforced(): // the ACLs no longer say who may see everything
		return a.logRefusal(errOnlyOperators, remote)
	}
	return a.logRefusal(auth.ErrNotOwner, remote)
}

func (a *Authorizer) checkRequiredLogin(from *auth.Connection, ids []tree.Identity) *auth.RefusalError {
	// Exempt the super user from the required logins. A request carries only one login, so it cannot also have a SASL
	// login.
	if auth.IsSuperUser(ids) {
		return a.admit(auth.Connect, from, ids)
	}
	return a.admit(auth.UseTree, from, ids)
}

// CheckCommandRules returns an error if the access rules keep a client with these credentials from an admin command that concerns all
// znodes.
func (a *Authorizer) CheckCommandRules(name, scheme string, credentials []byte, from *auth.Connection, remote string) error {
	verdict, hasRules := a.Rules().WholeTree()
	if !hasRules {
		return nil
	}
	ids, err := a.providers.Identify(scheme, credentials, from)
	switch refusal := a.checkRequiredLogin(from, ids); {
	case err != nil:
		if scheme != "" {
			a.logFailedLogin(remote, err)
		}
	case refusal != nil:
		err = refusal
	case a.admit(auth.Manage, from, ids) != nil:
		err = errOnlyOperators
	default:
		return nil
	}
	if scheme != "ip" {
		ids = append([]tree.Identity{{Scheme: "ip", ID: from.Address}}, ids...)
	}
	return a.refuseUnlessDryRun(verdict, err, redactedNames(ids), clientlog.Request{Client: remote, Operation: name})
}

// refuseUnlessDryRun counts and logs the refusal of a command that concerns all znodes. It returns the given error, or nil
// if the rules are in dry-run mode (trial = true).
func (a *Authorizer) refuseUnlessDryRun(verdict access.Refusal, cause error, who string, first clientlog.Request) error {
	a.reportRefusal(verdict, who, first)
	if verdict.Trial {
		return nil
	}
	return cause
}

// hasPermsOnWholeTree reports whether these identities own the root znode, and have these permissions on all znodes.
func (a *Authorizer) hasPermsOnWholeTree(ids []tree.Identity, everywhere wire.Perms) bool {
	a.state.RLock()
	defer a.state.RUnlock()
	t := a.state.Current().Tree
	anyone := &tree.Reader{Settings: a.settings}
	if t.Governs(anyone) {
		return false // an open root has no owner
	}
	who := &tree.Reader{Identities: tree.NewIdentities(ids), Settings: a.settings}
	return t.Governs(who) && t.AllowsEverywhere(who, everywhere)
}

var errOnlyOperators = &auth.RefusalError{
	Cause:   "this server has access rules, so only the super user and operators may do that",
	Setting: "super_digest",
}

func (a *Authorizer) logFailedLogin(remote string, err error) {
	a.log.LogRefusal(clientlog.AdminLoginFailed, remote, clientlog.Details{Cause: fmt.Errorf("%.100s", err.Error())})
}

// CheckFourLetterWordRules is Authorizer.CheckCommandRules for a four-letter word.
func (c *Client) CheckFourLetterWordRules(word string) error {
	verdict, hasRules := c.authorizer.Rules().WholeTree()
	refusal := c.authorizer.admit(auth.Manage, &c.from, c.list)
	if !hasRules || refusal == nil {
		return nil
	}
	first := clientlog.Request{Client: c.remote, Operation: word}
	return c.authorizer.refuseUnlessDryRun(verdict, errors.New(refusalText(refusal, &c.from)), c.IdentityNames(), first)
}

// PathRedactor decides which parts of a path a client may see in the reply to a four-letter word. Such a client has no login.
type PathRedactor struct {
	authorizer          *Authorizer
	isOperator, mayRead bool
	reader              tree.Reader
}

// PathRedactor returns the client's PathRedactor, which can be used without the connection's lock.
func (c *Client) PathRedactor() PathRedactor {
	return PathRedactor{
		authorizer: c.authorizer,
		isOperator: c.May(auth.Manage),
		mayRead:    c.May(auth.UseTree) && c.authorizer.state.Mode() == state.ReadWrite,
		reader:     tree.Reader{Identities: c.reader.Identities, Settings: c.reader.Settings},
	}
}

// RedactPath returns path, cut off with an ellipsis at the first name that the client could not list itself. For an operator,
// the ACLs hide no name. But names that the access rules hide from anonymous clients are cut off even for an operator,
// because the web page sends its four-letter words as an operator. RedactPath locks the state.
func (v PathRedactor) RedactPath(path string) string {
	anonymous := v.authorizer.Rules().Guard(nil)
	v.authorizer.state.RLock()
	defer v.authorizer.state.RUnlock()
	t := v.authorizer.state.Current().Tree
	for end := range len(path) {
		if path[end] != '/' {
			continue
		}
		parent := wire.PathWatchRequest{Path: []byte(path[:max(end, 1)])}
		_, res := t.Read(wire.OpExists, parent.Append(nil), &v.reader, nil)
		mayList := v.isOperator || v.mayRead && res.Err == wire.OK
		if !mayList || !anonymous.Allows(parent.Path, access.Read) {
			return clientlog.PrintablePath(path[:end+1]) + "…"
		}
	}
	return clientlog.PrintablePath(path)
}

// VisiblePathFilter returns a function that reports whether the client may list every ancestor of a path, by the ACLs and the access
// rules. That function locks the state, logs no refusal, and can be used without the connection's lock.
func (c *Client) VisiblePathFilter() func(path string) bool {
	v, guard := c.PathRedactor(), c.newGuard(c.authorizer.Rules())
	known := map[string]bool{}
	mayList := func(dir string) bool {
		may, isKnown := known[dir]
		if !isKnown {
			request := wire.PathWatchRequest{Path: []byte(dir)}
			v.authorizer.state.RLock()
			_, res := v.authorizer.state.Current().Tree.Read(wire.OpExists, request.Append(nil), &v.reader, nil)
			v.authorizer.state.RUnlock()
			may = (res.Err == wire.OK || res.Err == wire.ErrNoNode) && !guard.Forbids(request.Path, access.Read)
			known[dir] = may
		}
		return may
	}
	return func(path string) bool {
		for end := range len(path) {
			if path[end] == '/' && !mayList(path[:max(end, 1)]) {
				return false
			}
		}
		return v.mayRead
	}
}
