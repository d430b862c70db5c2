package identity

import (
	"cmp"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// accessState is what a Client knows about the access rules. The access.Guard, which applies the rules to this client,
// is in Client.reader.
type accessState struct {
	rules     *access.Rules // the rules for which the guard was made; nil if it must be made again
	refusedBy *access.Rules // the first rules that have refused the client; see RefusedByOutdatedRules
	names     string        // its identities, for the log; "" until they are needed
}

// Rules returns the access rules in force; nil for none.
func (c *Client) Rules() *access.Rules { return c.authorizer.Rules() }

// RefreshAccessGuard returns the guard that applies the current rules to the client, after clearing any refusal that the guard still
// holds. It returns nil if no rule applies to the client.
func (c *Client) RefreshAccessGuard() *access.Guard {
	if rules := c.authorizer.Rules(); rules != c.access.rules {
		c.access.rules = rules
		c.reader.Guard = c.newGuard(rules)
	}
	c.reader.Guard.Take()
	return c.reader.Guard
}

func (c *Client) newGuard(rules *access.Rules) *access.Guard {
	if c.from.Internal || auth.IsSuperUser(c.list) {
		return nil
	}
	var ids []access.Identity
	for _, id := range c.list {
		if id.Scheme == tree.SchemeAnyUser {
			id.Scheme = "sasl"
		}
		ids = append(ids, access.Identity(id))
	}
	return rules.Guard(ids)
}

// resetGuard must be called when the client's identities change.
func (c *Client) resetGuard() {
	c.reader.Guard = nil
	c.access = accessState{refusedBy: c.access.refusedBy}
}

// reportRefusal counts a refusal, and reports whether it is logged.
func (c *Client) reportRefusal(operation string, r access.Refusal) (logged bool) {
	if !r.Trial {
		c.access.refusedBy = cmp.Or(c.access.refusedBy, c.access.rules)
	}
	return c.authorizer.reportRefusal(r, c.IdentityNames(), clientlog.Request{Client: c.remote, Operation: operation, Path: r.Path})
}

// IdentityNames returns the client's identities for the log.
func (c *Client) IdentityNames() string {
	if c.access.names == "" {
		c.access.names = redactedNames(c.list)
	}
	return c.access.names
}

// redactedNames returns identities as the rules name them, but without hashes of passwords.
func redactedNames(ids []tree.Identity) string {
	var names []string
	for _, id := range ids {
		if id.Scheme != tree.SchemeAnyUser {
			names = append(names, access.Identity(id).Public())
		}
	}
	return strings.Join(names, " ")
}

// LogRefusedRead counts and logs what the guard has refused during a read, if anything. A refusal goes to the audit log
// only if it passes the rate limit of the server's log. Without that limit, refused reads could fill the audit log's
// queue, and entries for changes would be dropped.
func (c *Client) LogRefusedRead(op wire.OpCode) {
	// The remaining work is in logRefusedRead, so that the compiler can inline this function.
	if c.reader.Guard != nil {
		c.logRefusedRead(op)
	}
}

func (c *Client) logRefusedRead(op wire.OpCode) {
	if !c.reader.Guard.Refused() {
		return
	}
	r := c.reader.Guard.Take()
	if logged := c.reportRefusal(op.String(), r); logged && !r.Trial {
		c.auditRefusal(op.String(), r)
	}
}

// LogWithheldEvents counts and logs that the guard has withheld events, if it has.
func (c *Client) LogWithheldEvents() {
	if c.reader.Guard.Refused() {
		c.reportRefusal("event", c.reader.Guard.Take())
	}
}

// MaySee reports whether the client may learn of an event, live or replayed.
func (c *Client) MaySee(ev *tree.Event) bool {
	if !ev.Readable(c.reader.Identities) {
		return false
	}
	allowed := c.RefreshAccessGuard().Allows([]byte(ev.Path), access.Read)
	c.LogWithheldEvents()
	return allowed
}

// RefusedByRules reports whether the access rules have ever refused the client anything, ignoring rules in dry-run mode
// (trial = true).
func (c *Client) RefusedByRules() bool { return c.access.refusedBy != nil }

// RefusedByOutdatedRules reports whether the client has been refused by rules that are no longer in force. The server then
// closes the connection, because a recipe such as a lock or a cache that has got an error, or has missed an event,
// tries again only after a reconnect.
func (c *Client) RefusedByOutdatedRules(current *access.Rules) bool {
	return c.access.refusedBy != nil && c.access.refusedBy != current
}

func (c *Client) auditRefusal(operation string, r access.Refusal) {
	if c.authorizer.audit != nil {
		c.authorizer.audit.LogRefusal(c.AuditActor(), operation, r)
	}
}
