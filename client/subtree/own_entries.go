package subtree

import (
	"context"
	"errors"
	"path"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// ownEntries distinguishes this client's temporary ACL entries (see grants) from other users' entries with the same
// permissions. The zero value is ready to use.
type ownEntries struct {
	mu    sync.Mutex
	known map[client.ID]bool
}

// without returns a parent's current ACL, minus this client's temporary entries. Those always come after the entries of
// the final ACL.
func (o *ownEntries) without(ctx context.Context, zk *client.Client, p parent, current []client.ACL) ([]client.ACL, error) {
	if p.takesEveryonesChildren() || len(current) <= len(p.acl) || !slices.Equal(current[:len(p.acl)], p.acl) {
		return current, nil
	}
	others := slices.Clone(p.acl)
	for _, entry := range current[len(p.acl):] {
		own, err := o.has(ctx, zk, p.path, entry)
		if err != nil {
			return nil, err
		}
		if !own {
			others = append(others, entry)
		}
	}
	return others, nil
}

// has reports whether an entry is one of this client's temporary entries. It asks the servers, because only they know
// how logins become the IDs of entries.
func (o *ownEntries) has(ctx context.Context, zk *client.Client, parent string, entry client.ACL) (bool, error) {
	switch {
	case entry.Perms != defaultacl.TemporaryPerms, entry.ID.Scheme == "ip":
		return false, nil
	case entry.ID.Scheme == "world": // stored ACLs may have it for a client without a login
		return true, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if own, known := o.known[entry.ID]; known {
		return own, nil
	}
	place := path.Join(parent, fillerName)
	// First check that the client is refused without the entry. A super user is never refused, so without this check
	// every entry would seem to be the super user's own.
	refusal, err := tryChildren(ctx, zk, place, client.ReadACL())
	own := false
	if errors.Is(refusal, client.ErrNoAuth) {
		refusal, err = tryChildren(ctx, zk, place, []client.ACL{entry})
		own = refusal == nil
	}
	// Do not cache this answer, because the test may succeed below another parent, whose quota is not exhausted.
	if err != nil || errors.Is(refusal, client.ErrQuotaExceeded) {
		return false, err
	}
	if o.known == nil {
		o.known = map[client.ID]bool{}
	}
	o.known[entry.ID] = own
	return own, nil
}
