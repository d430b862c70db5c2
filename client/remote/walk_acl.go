package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// aclAttemptsMax limits how often an ACLChange sends the request for one node if the reply is lost each time.
const aclAttemptsMax = 10

// ACLChange sets the ACL of a whole subtree, and goes on after a refusal. It works from the top down: a parent gets its new ACL
// before its list of children counts as complete.
type ACLChange struct {
	Client  *client.Client
	Root    string
	ACL     []client.ACL
	Version int32

	// Run fills in the other fields, also if it fails.
	RootStat client.Stat
	Changed  int
	Refusal  error // the first one
	// Refused has the nodes whose ACL could not be set, and Unlisted has those whose children could not
	// be listed. System has the refused nodes in /zookeeper, which do not count as a failure.
	Refused, Unlisted, System wording.Paths
}

// aclOutcome is what has happened to one node.
type aclOutcome struct {
	stat     client.Stat
	children []string
	setErr   error // a refusal to set the ACL
	listErr  error // a refusal to list the children
}

// Run returns the error that has ended the change early.
func (c *ACLChange) Run(ctx context.Context) error {
	return parallel.Walk[string, aclOutcome]{
		Read: func(path string, budget *parallel.Budget) (aclOutcome, []string, error) {
			o, err := c.changeNode(ctx, path, budget)
			var children []string
			for _, name := range o.children {
				children = append(children, zpath.Child(path, name))
			}
			return o, children, err
		},
		Visit: c.record,
	}.Run(c.Root)
}

// changeNode sets the ACL of one node. It lists the children before it sets the ACL, because the new ACL may forbid
// listing them. It lists them again afterwards if they have changed in the meantime, or if the old ACL forbade the
// listing.
func (c *ACLChange) changeNode(ctx context.Context, path string, budget *parallel.Budget) (o aclOutcome, _ error) {
	zk := c.Client
	var listed client.Stat
	o.children, listed, o.listErr = c.list(ctx, path, budget)
	if o.listErr != nil && !errors.Is(o.listErr, client.ErrNoAuth) {
		return o, o.listErr
	}
	o.stat, o.setErr = c.set(ctx, path)
	switch {
	case errors.Is(o.setErr, client.ErrNoAuth), errors.Is(o.setErr, client.ErrBadVersion):
		return o, nil
	case o.setErr != nil:
		return o, o.setErr
	case o.stat.NumChildren == 0:
		return aclOutcome{stat: o.stat}, nil
	case o.listErr == nil && o.stat.Pzxid == listed.Pzxid && len(o.children) == int(listed.NumChildren):
		return o, nil
	}
	children, _, err := zk.ListAll(ctx, path)
	if o.listErr = err; err == nil {
		o.children = children
	}
	if errors.Is(err, client.ErrNoAuth) {
		return o, nil
	}
	return o, err
}

// firstNamesMax is how many names are fetched before the size of a node's list is known.
const firstNamesMax = 256

// list returns the names of a node's children, if they fit into the budget.
func (c *ACLChange) list(ctx context.Context, path string, budget *parallel.Budget) ([]string, client.Stat, error) {
	first, err := c.Client.ListPage(ctx, path, client.PageOptions{Limit: firstNamesMax})
	if err == nil {
		err = budget.Reserve(parallel.ListBytes(path, first.Stat.NumChildren))
	}
	if err != nil {
		return nil, client.Stat{}, err
	}
	if first.More {
		return c.Client.ListAll(ctx, path)
	}
	var names []string
	for _, child := range first.Children {
		names = append(names, child.Name)
	}
	return names, first.Stat, nil
}

// set sets a node's ACL. It repeats the request if the reply is lost, because setting an ACL twice does no harm.
func (c *ACLChange) set(ctx context.Context, path string) (stat client.Stat, err error) {
	for attempt := range aclAttemptsMax {
		stat, err = c.Client.SetACL(ctx, path, c.ACL, c.Version)
		if attempt > 0 && errors.Is(err, client.ErrNotSent) {
			return stat, fmt.Errorf("%w; then: %w", client.ErrConnectionLoss, err)
		}
		if !errors.Is(err, client.ErrConnectionLoss) {
			break
		}
	}
	return stat, err
}

func (c *ACLChange) record(path string, o aclOutcome, err error) error {
	if errors.Is(err, client.ErrNoNode) && path != c.Root {
		return nil
	}
	if err != nil {
		return err
	}
	if path == c.Root {
		c.RootStat = o.stat
	}
	if o.setErr == nil {
		c.Changed++
	}
	switch refusal := cmp.Or(o.setErr, o.listErr); {
	case refusal == nil:
	case c.isSystem(path):
		c.System.Add(path)
	default:
		c.Refusal = cmp.Or(c.Refusal, refusal)
		if o.setErr != nil {
			c.Refused.Add(path)
		}
		if o.listErr != nil {
			c.Unlisted.Add(path)
		}
	}
	return nil
}

// isSystem reports whether a node is in the real /zookeeper, and is only included because the
// change has begun above it.
func (c *ACLChange) isSystem(path string) bool {
	return c.Root == "/" && c.Client.Chroot() == "" && zpath.Within(path, "/zookeeper")
}
