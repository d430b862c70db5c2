package shell

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// setACLs implements setAcl -R. It returns the new stat of the root.
func (sh *shell) setACLs(ctx context.Context, root string, acl []client.ACL, version int32) (client.Stat, error) {
	c := remote.ACLChange{Client: sh.client, Root: root, ACL: acl, Version: version}
	err := c.Run(ctx)
	if c.System.Len() > 0 {
		_, _ = fmt.Fprintf(sh.Stderr, "left out %s, because /zookeeper belongs to the servers\n", &c.System)
	}
	var gaps []string
	if c.Refused.Len() > 0 {
		gaps = append(gaps, "could not set that of "+c.Refused.String())
	}
	if c.Unlisted.Len() > 0 {
		gaps = append(gaps, "could not list the children of "+c.Unlisted.String())
	}
	if err != nil && c.Changed > 0 {
		gaps = append(gaps, "did not reach the others; run the command again")
	}
	if len(gaps) == 0 {
		return c.RootStat, err
	}
	return c.RootStat, withNote(cmp.Or(err, c.Refusal), "incomplete: set the ACL of %s, but %s",
		wording.Plural(c.Changed, "node"), strings.Join(gaps, ", and "))
}
