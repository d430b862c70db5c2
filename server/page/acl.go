package page

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

var errNoDefaultACL = errors.New("choose an ACL for the new znode")

// readACL returns a node without its data. A user who has only the permission ADMIN may see that much.
func readACL(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	acl, s, err := c.GetACL(ctx, r.FormValue("path"))
	return map[string]any{"acl": formatACL(acl), "stat": statForJSON(&s)}, err
}

// writeACL replaces the ACL of a node if the ACL still has the given version. The request's body is a list of entries,
// in the form in which readNode returns them.
func writeACL(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	var entries []string
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, dataMax)).Decode(&entries); err != nil || len(entries) == 0 {
		return nil, fmt.Errorf("%w: an ACL is a list of at least one entry, such as world:anyone:r", errRequest)
	}
	acl, err := parseUserEnteredACL(entries)
	if err != nil {
		return nil, err
	}
	seen, err := expectedVersion(ctx, c, r)
	if err != nil {
		return nil, err
	}
	_, err = c.SetACL(ctx, r.FormValue("path"), acl, seen)
	return nil, markUnknownOutcome(err)
}

// defaultACL returns the ACL that 'zabkeeper create' would give a new node.
func defaultACL(ctx context.Context, c *client.Client, znode string) ([]client.ACL, error) {
	acl, err := defaultacl.New(c, defaultacl.ForData).For(ctx, znode)
	if errors.As(err, new(*defaultacl.RefusalError)) {
		return nil, fmt.Errorf("%w: %w", errNoDefaultACL, err)
	}
	if acl == nil {
		acl = client.OpenACL()
	}
	return acl, err
}

// describeDefaultACL returns the default ACL for the children of a node.
func describeDefaultACL(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	acl, err := defaultACL(ctx, c, path.Join(r.FormValue("path"), "child"))
	return map[string]any{"acl": formatACL(acl)}, err
}

func formatACL(acl []client.ACL) (entries []string) {
	for _, entry := range acl {
		entries = append(entries, entry.String())
	}
	return entries
}

// parseUserEnteredACL parses and checks an ACL that the user has entered.
func parseUserEnteredACL(entries []string) ([]client.ACL, error) {
	acl, err := parseACL(entries)
	if err != nil {
		return nil, err
	}
	return acl, defaultacl.CheckWritten(acl)
}

func parseACL(entries []string) (acl []client.ACL, _ error) {
	for _, text := range entries {
		entry, err := wire.ParseACL(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errRequest, err)
		}
		acl = append(acl, entry)
	}
	return acl, nil
}
