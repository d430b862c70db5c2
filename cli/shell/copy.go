package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// The limits of one transaction of cp and mv: servers refuse requests above 1 MiB.
const (
	copyBytesMax = 900 << 10
	copyNodesMax = 5000
)

func copyCommand() *command {
	return &command{name: "cp", args: "FROM TO", short: "Copy a znode with its data and ACL",
		minArgs: 2, maxArgs: 2, paths: 2, mutates: true, noTimeout: true, topLevel: true, run: runCopy,
		long:  "TO must not exist yet. With -r, ephemeral znodes are left out: they belong to their sessions.",
		flags: func(f *pflag.FlagSet) { recursiveFlag(f, "r", "also copy everything below it") }}
}

func moveCommand() *command {
	return &command{name: "mv", args: "FROM TO", short: "Move a znode and everything below it in one transaction",
		minArgs: 2, maxArgs: 2, paths: 2, mutates: true, noTimeout: true, topLevel: true, run: runMove,
		long: "TO must not exist yet. If another client changes one of the znodes, nothing is moved."}
}

// copiedNode is a node with everything that a copy needs.
type copiedNode struct {
	*node
	data []byte
	acl  []client.ACL
}

// size estimates how many bytes the node takes in the request of cp or mv.
func (c *copiedNode) size(to string) int {
	return max(len(c.data), int(c.stat.DataLength)) + 2*len(c.path) + len(to) + 100*len(c.acl) + 100
}

// list returns the node at path and, if recursive, everything below it, without data and ACLs.
func (sh *shell) list(ctx context.Context, path string, recursive bool) (all []copiedNode, err error) {
	err = sh.walk(ctx, path, func(n *node) error {
		if n.denied {
			return fmt.Errorf("%s: %w", n.path, client.ErrNoAuth)
		}
		if !recursive {
			n.children = nil
		}
		all = append(all, copiedNode{node: n})
		return nil
	})
	return all, err
}

// load reads the data and ACLs.
func (sh *shell) load(ctx context.Context, all []copiedNode) error {
	return parallel.UntilError(len(all), parallelMax, func(i int) error {
		c := &all[i]
		return sh.retry(ctx, func(ctx context.Context) (err error) {
			if c.data, c.stat, err = sh.client.Get(ctx, c.path); err != nil {
				return err
			}
			c.acl, _, err = sh.client.GetACL(ctx, c.path)
			return err
		})
	})
}

// movedPath returns the new path of the node at path.
func movedPath(path, from, to string) string { return to + strings.TrimPrefix(path, from) }

func checkPaths(from, to string) error {
	switch {
	case from == "/" || strings.HasPrefix(to+"/", from+"/"):
		return fmt.Errorf("%s is inside %s", to, from)
	case strings.HasSuffix(to, "/"):
		return fmt.Errorf("give the full new path: %s", to+from[strings.LastIndexByte(from, '/')+1:])
	}
	return nil
}

func runCopy(ctx context.Context, sh *shell, in *input) (result, error) {
	from, to := in.args[0], in.args[1]
	if err := checkPaths(from, to); err != nil {
		return result{}, err
	}
	all, err := sh.list(ctx, from, in.bool("recursive"))
	if err == nil {
		err = sh.load(ctx, all)
	}
	if err != nil {
		return result{}, err
	}
	done, size, ops := 0, 0, &client.Ops{}
	for i := range all {
		c := &all[i]
		if c.stat.EphemeralOwner != 0 && i > 0 {
			continue
		}
		path := movedPath(c.path, from, to)
		if size += c.size(path); ops.Len() > 0 && (size > copyBytesMax || ops.Len() == copyNodesMax) {
			if err := sh.commit(ctx, ops); err != nil {
				return result{}, fmt.Errorf("%s copied, then: %w", console.Plural(done, "node"), err)
			}
			size, ops = c.size(path), &client.Ops{}
		}
		ops.Create(path, c.data, client.CreateOptions{ACL: c.acl})
		done++
	}
	return sh.transferred("Copied", done, to), sh.commit(ctx, ops)
}

func runMove(ctx context.Context, sh *shell, in *input) (result, error) {
	from, to := in.args[0], in.args[1]
	if err := checkPaths(from, to); err != nil {
		return result{}, err
	}
	const advice = "not fit into one transaction; stop the writers, then use cp -r and deleteall"
	nodes := 1
	_ = sh.retry(ctx, func(ctx context.Context) error { // ZooKeeper 3.5 cannot count
		below, err := sh.client.GetAllChildrenNumber(ctx, from)
		nodes += below
		return err
	})
	if nodes > copyNodesMax {
		return result{}, fmt.Errorf("%s do %s", console.Plural(nodes, "node"), advice)
	}
	all, err := sh.list(ctx, from, true)
	if err != nil {
		return result{}, err
	}
	size := 0
	for i := range all {
		if all[i].stat.EphemeralOwner != 0 {
			return result{}, fmt.Errorf("%s is ephemeral: it belongs to its session and cannot be moved", all[i].path)
		}
		size += all[i].size(movedPath(all[i].path, from, to))
	}
	if size > copyBytesMax {
		return result{}, fmt.Errorf("%s with about %d KiB do %s", console.Plural(len(all), "node"), size>>10, advice)
	}
	if err := sh.load(ctx, all); err != nil {
		return result{}, err
	}
	ops := &client.Ops{}
	for i := range all {
		ops.Create(movedPath(all[i].path, from, to), all[i].data, client.CreateOptions{ACL: all[i].acl})
	}
	for i := len(all) - 1; i >= 0; i-- {
		ops.Delete(all[i].path, all[i].stat.Version)
	}
	return sh.transferred("Moved", len(all), to), sh.commit(ctx, ops)
}

// commit carries out all operations or none. Its error names the node that prevented it.
func (sh *shell) commit(ctx context.Context, ops *client.Ops) error {
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	_, err := sh.client.Multi(ctx, ops)
	var op *client.OpError
	switch {
	case !errors.As(err, &op) || op.Path == "":
		return err
	case errors.Is(err, client.ErrNoNode):
		return fmt.Errorf("parent %s does not exist", parent(op.Path))
	case errors.Is(err, client.ErrBadVersion), errors.Is(err, client.ErrNotEmpty):
		return fmt.Errorf("another client changed %s; nothing was moved", op.Path)
	}
	return fmt.Errorf("%s: %s", op.Path, client.Describe(op.Err))
}

func (sh *shell) transferred(verb string, nodes int, to string) result {
	text := ""
	if sh.mode != script {
		text = fmt.Sprintf("%s %s\n", verb, console.Plural(nodes, "node"))
	}
	return result{text, map[string]any{"path": to, "nodes": nodes}}
}
