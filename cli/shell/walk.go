package shell

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// parallelMax is how many requests a command has in flight at a time.
const parallelMax = 64

type node struct {
	path     string
	children []string // empty if the client may not read them
	stat     client.Stat
	depth    int  // levels below the start of the walk
	last     bool // the last child of its parent
	denied   bool // the client may not read the children
	noStat   bool // the client may not read the stat either
}

// lineResult is a long result with one line for each node.
type lineResult struct {
	sh     *shell
	text   strings.Builder
	values []any
}

func (sh *shell) newLines() *lineResult { return &lineResult{sh: sh, values: []any{}} }

// add usually prints a line at once. In two cases it keeps the entry for the final result instead: if the output is
// JSON or YAML, and at the prompt, which shows long results in a pager.
func (l *lineResult) add(text string, value any) error {
	switch {
	case l.sh.format != console.Text:
		l.values = append(l.values, value)
	case l.sh.mode == interactive:
		l.text.WriteString(text + "\n")
	default:
		_, err := io.WriteString(l.sh.out, text+"\n")
		return err
	}
	return nil
}

func (l *lineResult) result() result { return result{l.text.String(), l.values} }

// walk calls the function 'visit' for the node at the given path and for everything below it. It visits a node before
// its children, and children in the order of their names. It reports nodes whose children it may not read, and leaves
// out nodes that are deleted in the meantime.
func (sh *shell) walk(ctx context.Context, path string, visit func(*node) error) error {
	top, err := sh.readNode(ctx, path)
	if err != nil {
		return err
	}
	return sh.descend(ctx, top, visit)
}

func (sh *shell) descend(ctx context.Context, n *node, visit func(*node) error) error {
	if n.denied {
		sh.skipUnreadable(n.path)
	}
	if err := visit(n); err != nil {
		return err
	}
	for names := range slices.Chunk(n.children, parallelMax) {
		found := make([]*node, len(names))
		err := parallel.UntilError(len(names), parallelMax, func(i int) (err error) {
			found[i], err = sh.readNode(ctx, childPath(n.path, names[i]))
			if errors.Is(err, client.ErrNoNode) {
				found[i] = nil
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
		for i, child := range found {
			if child == nil {
				continue
			}
			child.depth, child.last = n.depth+1, names[i] == n.children[len(n.children)-1]
			if err := sh.descend(ctx, child, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (sh *shell) readNode(ctx context.Context, path string) (*node, error) {
	n := &node{path: path}
	var err error
	n.children, n.stat, err = sh.client.ListAll(ctx, path)
	if !errors.Is(err, client.ErrNoAuth) {
		return n, err
	}
	n.denied = true
	stat, exists, err := sh.client.Exists(ctx, path) // some servers still return its stat
	switch {
	case errors.Is(err, client.ErrNoAuth):
		n.noStat = true
	case err != nil:
		return nil, err
	case !exists:
		return nil, &client.OpError{Op: "exists", Path: path, Err: client.ErrNoNode}
	}
	n.stat = stat
	return n, nil
}
