package page

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// writeACL replaces the ACL of a node if the ACL still has the given version. The request's body is a list of entries,
// in the form in which readNode returns them.
func writeACL(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	var entries []string
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, dataMax)).Decode(&entries); err != nil || len(entries) == 0 {
		return nil, fmt.Errorf("%w: an ACL is a list of at least one entry, such as world:anyone:r", errRequest)
	}
	var acl []client.ACL
	for _, text := range entries {
		entry, err := wire.ParseACL(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errRequest, err)
		}
		acl = append(acl, entry)
	}
	seen, err := seenVersion(ctx, c, r)
	if err != nil {
		return nil, err
	}
	_, err = c.SetACL(ctx, r.FormValue("path"), acl, seen)
	return nil, err
}
