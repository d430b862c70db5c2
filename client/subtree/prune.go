package subtree

import (
	"context"
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

func (im *Import) checkPrunable() error {
	switch root := realPath(im.Client, im.Root); {
	case im.Prune && root == "/":
		return errors.New("the whole tree is never pruned; name a subtree")
	case im.Prune && zpath.Within(root, systemPath):
		return errors.New(systemPath + " belongs to the servers, and is never pruned")
	}
	return nil
}

// findExtras plans the deletion of the nodes that the input lacks.
func (p *planner) findExtras(ctx context.Context, hasLastLine bool) error {
	switch {
	case p.nodes == 0:
		return unusableError("the input has no nodes, so pruning would delete everything")
	case !hasLastLine && !p.InputIsWhole:
		return unusableError("a pipe may have been cut off, and pruning would then delete the rest; " +
			"name a file, or enclose the lines in " + FirstLine + " and " + LastLine)
	case p.outline.get("/").has(missing):
		return nil
	}
	var extras []*Change
	inUse := map[string]bool{}
	denied := func(path string) { p.refusals.paths.Add(join(p.Root, path)) }
	err := export(ctx, p.Client, p.Root, false, denied, func(n *exported) error {
		if p.outline.get(n.Path).has(listed | implied) {
			return nil
		}
		c := &Change{Path: join(p.Root, n.Path), Delete: true, Version: n.stat.Version, hasChildren: len(n.children) > 0}
		c.dataBytes = int(n.stat.DataLength)
		if p.extensions.Has(client.ExtCheckCzxid) {
			c.czxid = n.stat.Czxid
		}
		extras = append(extras, c)
		for path := c.Path; n.ephemeral && path != "" && !inUse[path]; path = wire.Parent(path) {
			inUse[path] = true
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range slices.Backward(extras) {
		if inUse[c.Path] {
			p.inUse.Add(c.Path)
			continue
		}
		p.deletions = append(p.deletions, c)
		p.requestBytes += c.requestBytes()
		p.guard(c.Path, &client.Stat{Czxid: c.czxid, Version: c.Version}, true)
	}
	return p.checkReadable()
}
