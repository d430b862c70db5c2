package subtree

import (
	"context"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

// hiddenDigests collects the znodes in whose ACLs the servers have replaced the password hashes by x.
type hiddenDigests struct {
	paths wording.Paths
	login string // a login that could see the hashes of the first znode
}

func (h *hiddenDigests) record(path string, acl []client.ACL) {
	if !defaultacl.HidesDigests(acl) {
		return
	}
	if h.paths.Len() == 0 {
		h.login = wording.PrintableLine(adminLogin(acl))
	}
	h.paths.Add(path)
}

func (h *hiddenDigests) problem() string {
	return fmt.Sprintf("this login sees an x instead of the digests in the ACL of %s", &h.paths)
}

func (h *hiddenDigests) advice() string {
	return "log in with the permission ADMIN, for example as " + h.login
}

// describeEphemerals returns a message about the ephemeral znodes that a copy lacks, or "" for none.
func describeEphemerals(paths *wording.Paths) string {
	if paths.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("left out %s, because ephemeral nodes belong to their sessions", paths)
}

// lostContainers collects the exported containers, which an import creates as ordinary znodes.
type lostContainers struct {
	paths  wording.Paths
	listed map[string]bool // the containers that are still to come, from their parents' lists
}

func (k *lostContainers) record(root string, n *exported) {
	if k.listed == nil {
		k.listed = map[string]bool{}
	}
	for name, mode := range n.childModes {
		if mode == client.ModeContainer {
			k.listed[zpath.Child(n.Path, name)] = true
		}
	}
	if k.listed[n.Path] || n.mode == client.ModeContainer {
		k.paths.Add(join(root, n.Path))
	}
	delete(k.listed, n.Path)
}

func (k *lostContainers) describe() string {
	if k.paths.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("an export does not keep containers, so after an import, the servers never delete %s", &k.paths)
}

// describeQuotas returns a message about the quotas in a subtree, or "" for none.
func describeQuotas(ctx context.Context, zk *client.Client, root string) string {
	var paths wording.Paths
	err := withWholeTree(ctx, zk, func(whole *client.Client) error {
		found, err := quotasWithin(ctx, whole, realPath(zk, root))
		for _, path := range found {
			paths.Add(path)
		}
		return err
	})
	switch {
	case err != nil:
		return "an export does not keep quotas, and cannot tell whether this subtree has any: " + wording.PrintableLine(err.Error())
	case paths.Len() > 0:
		return fmt.Sprintf("an export does not keep the quota of %s; after an import, set it again with setquota", &paths)
	}
	return ""
}
