package client

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ACL grants permissions to an identity.
type ACL = wire.ACL

// ID is an identity: a scheme, and a name within that scheme.
type ID = wire.ID

// Perms is a set of permissions.
type Perms = wire.Perms

// The permissions.
const (
	PermRead   = wire.PermRead
	PermWrite  = wire.PermWrite
	PermCreate = wire.PermCreate
	PermDelete = wire.PermDelete
	PermAdmin  = wire.PermAdmin
	PermAll    = wire.PermAll
)

// ParseACL parses scheme:id:perms[,...]. An id may contain colons, and commas as in CN=a,OU=b: an entry only
// ends at a comma between its permissions and the next entry.
func ParseACL(text string) ([]ACL, error) {
	var list []ACL
	for {
		end := entryEnd(text)
		entry, err := wire.ParseACL(strings.TrimSpace(text[:end]))
		if err != nil {
			return nil, err
		}
		list = append(list, entry)
		if end == len(text) {
			return list, nil
		}
		text = text[end+1:]
	}
}

// nextEntry matches the start of an entry. After a comma, it shows that the previous entry has ended, even if that entry's
// permissions are wrong or missing.
var nextEntry = regexp.MustCompile(`^\s*(world|auth|digest|ip|x509|sasl|super):`)

// entryEnd returns the length of the first entry in text.
func entryEnd(text string) int {
	for i := range len(text) {
		if text[i] != ',' {
			continue
		}
		entry := strings.TrimSpace(text[:i])
		last := strings.LastIndexByte(entry, ':')
		_, unknown := wire.ParsePerms(entry[last+1:])
		if last > strings.IndexByte(entry, ':') && unknown == 0 || nextEntry.MatchString(text[i+1:]) {
			return i
		}
	}
	return len(text)
}

// OpenACL lets everyone do everything.
func OpenACL() []ACL { return []ACL{wire.WorldAnyone(PermAll)} }

// ReadACL lets everyone read.
func ReadACL() []ACL { return []ACL{wire.WorldAnyone(PermRead)} }

// CreatorACL lets the authenticated creator do everything.
func CreatorACL() []ACL { return []ACL{{Perms: PermAll, ID: ID{Scheme: "auth"}}} }

// DefaultACL returns the ACL of the znodes that the client creates when the caller gives no ACL.
func (c *Client) DefaultACL() []ACL {
	if c.opt.DefaultACL == nil {
		return OpenACL()
	}
	return slices.Clone(c.opt.DefaultACL)
}

// GetACL returns the ACL of a znode.
func (c *Client) GetACL(ctx context.Context, path string) ([]ACL, Stat, error) {
	var res wire.ACLResponse
	err := c.pathCall(ctx, "getAcl", path, wire.OpGetACL, nil, plainRecord, res.Decode)
	return res.ACL.List(), res.Stat, err
}

// SetACL replaces the ACL of a znode if the ACL has the given version (Stat.Aversion).
func (c *Client) SetACL(ctx context.Context, path string, acl []ACL, version int32) (Stat, error) {
	var stat Stat
	err := c.pathCall(ctx, "setAcl", path, wire.OpSetACL, nil, func(full, dst []byte) []byte {
		return (&wire.SetACLRequest{Path: full, ACL: wire.NewACLs(acl...), Version: version}).Append(dst)
	}, stat.Decode)
	return stat, err
}

// AddAuth authenticates this connection and all later ones, for example with scheme
// "digest" and "user:password". Scheme "sasl" logs in without sending the password;
// Options.SASL does the same from the start.
//
// After ErrAuthFailed, the session continues without the identity. But if a server refuses credentials after a
// reconnect although they were accepted before, the client ends, because it must not silently continue without them.
func (c *Client) AddAuth(ctx context.Context, scheme string, auth []byte) error {
	if scheme == schemeSASL {
		s, err := parseSASL(auth)
		if err == nil {
			start := c.startRequest()
			err = c.addSASL(ctx, s)
			c.reportRequest(ctx, "addAuth", "", start, err)
		}
		if err != nil {
			return &OpError{"addAuth", scheme, err}
		}
		c.mu.Lock()
		c.logins = append(c.logins, s)
		c.mu.Unlock()
		return nil
	}
	a := credential{scheme, slices.Clone(auth)}
	req := c.newAuthRequest(a)
	req.onFinish = func(_ []byte, err error) {
		if err == nil {
			c.credentials = append(c.credentials, a)
		}
	}
	if err := c.doAndReport(ctx, "addAuth", "", req); err != nil {
		return &OpError{"addAuth", scheme, err}
	}
	return nil
}

func (c *Client) newAuthRequest(a credential) *request {
	req := c.newRequest(wire.OpAuth)
	req.frame = (&wire.AuthPacket{Scheme: []byte(a.scheme), Auth: a.auth}).Append(req.frame)
	return req
}

// WhoAmI returns the identities of the connection.
func (c *Client) WhoAmI(ctx context.Context) ([]ID, error) {
	var res wire.WhoAmIResponse
	err := c.call(ctx, "whoAmI", "", c.newRequest(wire.OpWhoAmI), res.Decode)
	return res.Clients, err
}
