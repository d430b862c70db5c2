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
	refusedBy *access.Rules // the first rules that have refused the client; see RefusedByOtherRules
	names     string        // its identities, for the log; "" until they are needed
}

// Rules returns the access rules in force; nil for none.
func (c *Client) Rules() *access.Rules { return c.authorizer.Rules() }

// Guard returns the guard that applies the current rules to the client, after clearing any refusal that the guard still
// holds. It returns nil if no rule applies to the client.
func (c *Client) Guard() *access.Guard {
	if rules := c.authorizer.Rules(); rules != c.access.rules {
		c.access.rules = rules
		c.reader.Guard = c.newGuard(rules)
	}
	c.reader.Guard.Take()
	return c.reader.Guard
}

func (c *Client) newGuard(rules *access.Rules) *access.Guard {
	if c.from.Internal || auth.IsSuper(c.list) {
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

// forgetGuard must be called when the client's identities change.
func (c *Client) forgetGuard() {
	c.reader.Guard = nil
	c.access = accessState{refusedBy: c.access.refusedBy}
}

// reportRefusal counts a refusal, and reports whether it is logged.
func (c *Client) reportRefusal(operation string, r access.Refusal) (logged bool) {
	if !r.Trial {
		c.access.refusedBy = cmp.Or(c.access.refusedBy, c.access.rules)
	}
	return c.authorizer.reportRefusal(r, c.Names(), clientlog.Request{Client: c.remote, Operation: operation, Path: r.Path})
}

// Names returns the client's identities for the log.
func (c *Client) Names() string {
	if c.access.names == "" {
		c.access.names = publicNames(c.list)
	}
	return c.access.names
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

// ReportRead counts and logs what the guard has refused during a read, if anything. A refusal goes to the audit log
// only if it passes the rate limit of the server's log. Without that limit, refused reads could fill the audit log's
// queue, and entries for changes would be dropped.
func (c *Client) ReportRead(op wire.OpCode) {
	if !c.reader.Guard.Refused() {
		return
	}
	r := c.reader.Guard.Take()
	if logged := c.reportRefusal(op.String(), r); logged && !r.Trial {
		c.auditRefusal(op.String(), r)
	}
}

// ReportEvents counts and logs that the guard has withheld events, if it has.
func (c *Client) ReportEvents() {
	if c.reader.Guard.Refused() {
		c.reportRefusal("event", c.reader.Guard.Take())
	}
}

// MaySee reports whether the client may learn of an event, live or replayed.
func (c *Client) MaySee(ev *tree.Event) bool {
	if !ev.Readable(c.reader.Identities) {
		return false
	}
	allowed := c.Guard().Allows([]byte(ev.Path), access.Read)
	c.ReportEvents()
	return allowed
}

// RefusedByRules reports whether the access rules have ever refused the client anything, ignoring rules in dry-run mode
// (trial = true).
func (c *Client) RefusedByRules() bool { return c.access.refusedBy != nil }

// RefusedByOtherRules reports whether the client has been refused by rules that are no longer in force. The server then
// closes the connection, because a recipe such as a lock or a cache that has got an error, or has missed an event,
// tries again only after a reconnect.
func (c *Client) RefusedByOtherRules(current *access.Rules) bool {
	return c.access.refusedBy != nil && c.access.refusedBy != current
}

func (c *Client) auditRefusal(operation string, r access.Refusal) {
	if c.authorizer.audit != nil {
		c.authorizer.audit.Refusal(c.Actor(), operation, r)
	}
}
