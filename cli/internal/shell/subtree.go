package shell

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

func treeCommand() *command {
	return &command{name: "tree", args: "[PATH]", short: "Show a znode and everything below it as a tree",
		examples: []string{"/app"},
		maxArgs:  1, paths: 1, topLevel: true, noTimeout: true, run: runTree,
		flags: func(f *pflag.FlagSet) { f.IntP("depth", "L", 0, "show at most this many levels; 0 or less for all") }}
}

func runTree(ctx context.Context, sh *shell, in *input) (result, error) {
	found := sh.newLines()
	var prefixes []string // the lines to the left of a node, by depth
	var s remote.Scope
	if depth := in.int("depth"); depth > 0 {
		s.Levels = depth + 1
	}
	return found.walk(ctx, in.args[0], s, func(n *remote.Node) {
		name, branch, trunk := path.Base(n.Path), "├── ", "│   "
		if n.Last {
			branch, trunk = "└── ", "    "
		}
		if n.Depth == 0 {
			name, branch, trunk = n.Path, "", ""
		}
		if sh.format != console.Text && n.NoStat {
			found.add("", unreadableValue(n.Path))
			return
		}
		if sh.format != console.Text {
			found.add("", map[string]any{"path": n.Path, "stat": statValueOf(n.Stat)})
			return
		}
		prefixes = append(prefixes[:n.Depth], trunk)
		line := strings.Join(prefixes[:n.Depth], "") + branch + name
		if n.Stat.EphemeralOwner != 0 {
			line += " (ephemeral)"
		}
		found.add(line, nil)
	})
}

func findCommand() *command {
	return &command{name: "find", args: "PATH [PATTERN]", short: "Find znodes by name or data",
		examples: []string{"/ '*.conf'", "/app --data localhost"},
		minArgs:  1, maxArgs: 2, paths: 1, topLevel: true, noTimeout: true, run: runFind,
		long: "PATTERN is a name in which * matches any text, ? one character, and [abc] one of a, b and c.",
		flags: func(f *pflag.FlagSet) {
			f.String("data", "", "only znodes whose data contains `TEXT`")
		}}
}

func runFind(ctx context.Context, sh *shell, in *input) (result, error) {
	pattern, hasPattern := in.arg(1)
	if _, err := path.Match(pattern, ""); err != nil {
		return result{}, &usageError{fmt.Sprintf("pattern %q: a ] is missing", pattern)}
	}
	nameMatches := func(znode string) bool {
		matches, _ := path.Match(pattern, path.Base(znode))
		return matches || !hasPattern
	}
	found, text := sh.newLines(), []byte(in.string("data"))
	var s remote.Scope
	if len(text) > 0 {
		s.WithData = nameMatches
	}
	return found.walk(ctx, in.args[0], s, func(n *remote.Node) {
		if nameMatches(n.Path) && bytes.Contains(n.Data, text) {
			found.add(n.Path, n.Path)
		}
	})
}

func sizeCommand() *command {
	return &command{name: "du", args: "[PATH]", short: "Show how many bytes and znodes each child holds",
		long:     "This needs a running server. For a data directory or a backup, use 'zabkeeper backup show'.",
		examples: []string{"/app"},
		maxArgs:  1, paths: 1, topLevel: true, noTimeout: true, run: runSize}
}

// subtreeSize is the size of a child with everything below it.
type subtreeSize struct {
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
	Nodes int    `json:"nodes"`
}

func runSize(ctx context.Context, sh *shell, in *input) (result, error) {
	total := subtreeSize{Path: in.args[0]}
	sizes := []subtreeSize{}
	err := sh.walk(ctx, in.args[0], remote.Scope{}, func(n *remote.Node) error {
		if n.Depth == 1 {
			sizes = append(sizes, subtreeSize{Path: n.Path})
		}
		if n.Depth > 0 {
			sizes[len(sizes)-1].add(n)
		}
		total.add(n)
		return nil
	})
	slices.SortStableFunc(sizes, func(a, b subtreeSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	sizes = append(sizes, total)
	var text strings.Builder // a Builder, because there can be a million children
	_, _ = fmt.Fprintf(&text, "%12s %10s\n", "BYTES", "NODES")
	for _, s := range sizes {
		_, _ = fmt.Fprintf(&text, "%12d %10d  %s\n", s.Bytes, s.Nodes, s.Path)
	}
	return result{text.String(), sizes}, err
}

func (s *subtreeSize) add(n *remote.Node) {
	s.Bytes += int64(n.Stat.DataLength)
	s.Nodes++
}
