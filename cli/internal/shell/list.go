package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

func listCommand() *command {
	return &command{name: "ls", args: "[PATH]", short: "List a znode's children",
		examples: []string{"/app", "-R --values /app"},
		long: "With -l and -o json, each child also has the time of its last change, as mtime.\n" +
			"For the recent changes of a whole subtree, use 'zabkeeper history' with --path and --since.",
		maxArgs: 1, paths: 1, topLevel: true, run: runList, noTimeout: true,
		flagRules: []flagcheck.Rule{
			flagcheck.With("recursive").Ignores("stat"),
			flagcheck.With("values").Ignores("stat"),
			flagcheck.Zero("limit", "all children are listed"),
			flagcheck.Zero("page", "the default applies"),
			flagcheck.MayBeEmpty("after prefix"), // a loop over pages starts with an empty --after
		},
		flags: func(f *pflag.FlagSet) {
			readFlags(f)
			recursiveFlag(f, "R", "list the znode and everything below it, one path per line")
			f.BoolP("long", "l", false, "also print each child's versions and size")
			f.Bool("values", false, "also print each znode's data")
			f.String("prefix", "", "only names that start with `TEXT`")
			f.String("after", "", "only names that sort after `NAME`")
			f.Int("limit", 0, "list at most this many children")
			f.Int("page", 0, "fetch this many at a time, for znodes with very many children")
		}}
}

// paged reports whether one of the flags requires the paged listing of children.
func (in *input) paged() bool {
	return in.bool("long") || in.int("limit") != 0 || in.int("page") != 0 ||
		in.string("prefix") != "" || in.string("after") != ""
}

func runList(ctx context.Context, sh *shell, in *input) (result, error) {
	if sh.link.active && in.bool("recursive") && in.bool("watch") {
		return watchSubtree(ctx, sh, in)
	}
	modes := 0
	for _, set := range []bool{in.bool("recursive"), in.bool("watch"), in.bool("linearizable") || in.paged()} {
		if set {
			modes++
		}
	}
	if modes > 1 {
		return result{}, &usageError{"-R and -w cannot be combined with each other, " +
			"or with -l, --after, --limit, --linearizable, --page or --prefix"}
	}
	if in.bool("values") {
		if modes > 0 && !in.bool("recursive") {
			return result{}, &usageError{"--values can only be combined with -R"}
		}
		return listValues(ctx, sh, in)
	}
	if in.bool("recursive") {
		return listSubtree(ctx, sh, in)
	}
	if in.paged() {
		return listPages(ctx, sh, in)
	}
	return listChildren(ctx, sh, in)
}

func listSubtree(ctx context.Context, sh *shell, in *input) (result, error) {
	found := sh.newLines()
	return found.walk(ctx, in.args[0], remote.Scope{}, func(n *remote.Node) { found.add(n.Path, n.Path) })
}

// watchSubtree is ZooKeeper's ls -R -w, which watches the children of every node that it lists.
func watchSubtree(ctx context.Context, sh *shell, in *input) (result, error) {
	var nodes []*remote.Node
	err := sh.walk(ctx, in.args[0], remote.Scope{}, func(n *remote.Node) error {
		nodes = append(nodes, n)
		return nil
	})
	if err != nil {
		return result{}, err
	}
	found := sh.newLines()
	err = parallel.Walk[*remote.Node, <-chan client.Event]{
		Read: func(n *remote.Node, budget *parallel.Budget) (<-chan client.Event, []*remote.Node, error) {
			// Set no watches for a single command, because ZooKeeper's shell would exit before any event arrives.
			if sh.mode == oneCommand || n.Denied {
				return nil, nil, nil
			}
			if err := budget.Reserve(parallel.ListBytes("", n.Stat.NumChildren)); err != nil {
				return nil, nil, err
			}
			_, _, events, err := sh.client.ChildrenW(ctx, n.Path)
			return events, nil, err
		},
		Visit: func(n *remote.Node, events <-chan client.Event, err error) error {
			if err != nil && !errors.Is(err, client.ErrNoNode) {
				return err
			}
			sh.printEvents(events)
			found.add(n.Path, n.Path)
			return found.flush()
		},
	}.Run(nodes...)
	return found.result(), err
}

// nodeWithValue is a node in a list with values.
type nodeWithValue struct {
	Path string `json:"path"`
	Data any    `json:"data"`
}

// unreadableValue returns what JSON and YAML show for a node that the client may not read.
func unreadableValue(path string) any {
	return map[string]any{"path": path, "error": client.Describe(client.ErrNoAuth)}
}

// listValues prints the children of a node, or everything below it, with their data.
func listValues(ctx context.Context, sh *shell, in *input) (result, error) {
	root := in.args[0]
	recursive := in.bool("recursive")
	s := remote.Scope{WithData: func(path string) bool { return recursive || path != root }}
	if !recursive {
		s.Levels = 2
		// Like a plain ls, fail if the list itself is refused.
		if _, err := sh.client.ListPage(ctx, root, client.PageOptions{Limit: 1}); err != nil {
			return result{}, err
		}
	}
	found := sh.newLines()
	return found.walk(ctx, root, s, func(n *remote.Node) {
		switch {
		case n.Depth == 0 && !recursive:
		case n.Denied:
			found.add(n.Path+" (permission denied)", unreadableValue(n.Path))
		case sh.format == console.Text:
			found.add(n.Path+dataSuffix(n.Data), nil)
		default:
			found.add("", nodeWithValue{n.Path, dataValue(n.Data)})
		}
	})
}

func onePerLine(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return strings.Join(words, "\n") + "\n"
}

func listChildren(ctx context.Context, sh *shell, in *input) (result, error) {
	path := in.args[0]
	var names []string
	var stat client.Stat
	var events <-chan client.Event
	var err error
	switch {
	case in.bool("watch"):
		names, stat, events, err = sh.client.ChildrenW(ctx, path)
	case in.bool("linearizable"):
		names, stat, err = sh.client.Linearizable().Children(ctx, path)
	default:
		names, stat, err = sh.client.ListAll(ctx, path)
	}
	sh.printEvents(events)
	text := listText(names)
	// As a command of zabkeeper itself, print one name per line, because other programs may read the output.
	if sh.bare {
		text = onePerLine(names)
	}
	return withStat(in, text, map[string]any{"path": path, "children": names}, stat), err
}

func listText(names []string) string { return "[" + strings.Join(names, ", ") + "]\n" }

// listPages prints the children of each page as it arrives, one per line, so that
// memory does not grow with their number.
func listPages(ctx context.Context, sh *shell, in *input) (result, error) {
	o := client.PageOptions{Prefix: in.string("prefix"), After: in.string("after"),
		Limit: in.int("limit"), Stats: in.bool("long")}
	singlePage, size := o.Limit > 0, in.int("page")
	if o.Limit < 0 || size < 0 || singlePage && size > 0 {
		return result{}, &usageError{"give either --limit or --page, above 0"}
	}
	o.Limit = max(o.Limit, size)
	pages := sh.client.Pages
	if in.bool("linearizable") {
		pages = sh.client.Linearizable().Pages
	}
	all := []any{}
	var last client.Page
	for page, err := range pages(ctx, in.args[0], o) {
		if err != nil {
			return result{}, err
		}
		var text strings.Builder
		for _, child := range page.Children {
			if sh.format != console.Text {
				all = append(all, childValue(child, o.Stats))
			} else {
				text.WriteString(childText(child, o.Stats))
			}
		}
		if _, err = io.WriteString(sh.out, text.String()); err != nil {
			return result{}, err
		}
		last = page
		if singlePage {
			break
		}
	}
	if last.More && sh.format == console.Text {
		after := last.Children[len(last.Children)-1].Name
		_, _ = fmt.Fprintf(sh.Stderr, "there are more; continue with --after %s\n", sh.quote(after))
	}
	return withStat(in, "", map[string]any{"path": in.args[0], "children": all, "more": last.More}, last.Stat), nil
}

func childText(c client.Child, stats bool) string {
	switch {
	case !stats:
		return c.Name + "\n"
	case !c.HasStat:
		return c.Name + " permission denied\n"
	}
	s := &c.Stat
	return fmt.Sprintf("%s cZxid=%s mZxid=%s dataVersion=%d dataLength=%d numChildren=%d ephemeralOwner=%s\n",
		c.Name, hex(s.Czxid), hex(s.Mzxid), s.Version, s.DataLength, s.NumChildren, hex(s.EphemeralOwner))
}

func childValue(c client.Child, stats bool) any {
	switch {
	case !stats:
		return c.Name
	case !c.HasStat:
		return map[string]any{"name": c.Name}
	}
	return map[string]any{"name": c.Name, "stat": statValueOf(c.Stat)}
}
