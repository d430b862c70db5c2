package subtree

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// setbacksNamed is how many znodes a warning names.
const setbacksNamed = 20

// setbacks finds the sequence counters that will be lower after an import than they are now. A counter counts all
// children that were ever created, but an export has only the children that still exist. Servers do not report whether
// the deleted children were sequential.
type setbacks struct {
	root     string
	parents  map[string]*setback // the nodes that have ever had a child, by their paths in the tree
	imported Counters            // the counters that an import derives from the names
}

// setback is a node's counter before an export and after an import.
type setback struct {
	path          string
	before, after int64
}

func newSetbacks(root string) *setbacks {
	return &setbacks{root: root, parents: map[string]*setback{}}
}

// record notes an exported node and its counter. Parents come first.
func (s *setbacks) record(n *Node, counter int64) {
	s.imported.record(s.root, n)
	if parent := s.parents[join(s.root, path.Dir(n.Path))]; parent != nil {
		parent.after++
	}
	if counter > 0 {
		full := join(s.root, n.Path)
		s.parents[full] = &setback{path: full, before: counter}
	}
}

// warning names the counters that go back furthest; it is "" if none goes back.
func (s *setbacks) warning() string {
	var lower []*setback
	for _, p := range s.parents {
		p.after = max(p.after, s.imported.next[p.path])
		if p.after < p.before {
			lower = append(lower, p)
		}
	}
	if len(lower) == 0 {
		return ""
	}
	slices.SortFunc(lower, func(a, b *setback) int {
		return cmp.Or(cmp.Compare(b.before-b.after, a.before-a.after), cmp.Compare(a.path, b.path))
	})
	var text strings.Builder
	_, _ = fmt.Fprintf(&text, "an import of this export will set back %s:\n", wording.Plural(len(lower), "sequence counter"))
	for _, p := range lower[:min(len(lower), setbacksNamed)] {
		_, _ = fmt.Fprintf(&text, "  %s from %d to %d\n", wording.PrintableLine(p.path), p.before, p.after)
	}
	if len(lower) > setbacksNamed {
		_, _ = fmt.Fprintf(&text, "  and %d more\n", len(lower)-setbacksNamed)
	}
	text.WriteString(setbackHarm)
	return text.String()
}

const setbackHarm = `If programs create sequential znodes there, numbers will be used again. Locks and
queues still work, but programs that use the numbers as ids get duplicates, and
ClickHouse loses inserts. For those, make an exact copy: 'zabkeeper help import'.`
