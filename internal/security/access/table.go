package access

import (
	"regexp"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// SystemPath always has a rule if there are any rules: anyone may read it, and only the writers that the operator names
// may write.
const SystemPath = "/zookeeper"

// table finds the rules that concern a path.
type table struct {
	byPath           map[string]*Rule
	root             *Rule              // nil if the root has none
	hasPathOfLength  []bool             // indexed by the length of a path; saves most lookups in byPath
	below            map[string][]*Rule // the rules below a path, for each ancestor of a rule's path
	bySequencePrefix map[string][]*Rule // rules for sequential znodes, by the path without the number
}

// sequenceNumber matches what the server appends to the name of a sequential znode.
var sequenceNumber = regexp.MustCompile(`(a[0-9]{19}|[0-9]{10})$`)

func newTable(list []Rule) *table {
	t := &table{byPath: map[string]*Rule{}, below: map[string][]*Rule{}, bySequencePrefix: map[string][]*Rule{}}
	anyone := []Member{{Identity: Identity{"world", "anyone"}}}
	// Without this rule, anyone could change quotas or invite a server.
	system := &Rule{Path: SystemPath, Read: anyone}
	for i := range list {
		rule := &list[i]
		if rule.Path == SystemPath {
			system.Write = rule.Write
			rule = system
		}
		t.add(rule)
		for path := rule.Path; path != "/"; {
			path = wire.Parent(path)
			t.below[path] = append(t.below[path], rule)
		}
		if at := sequenceNumber.FindStringIndex(rule.Path); at != nil {
			prefix := rule.Path[:at[0]]
			t.bySequencePrefix[prefix] = append(t.bySequencePrefix[prefix], rule)
		}
	}
	t.add(system)
	t.root = t.byPath["/"]
	return t
}

func (t *table) add(rule *Rule) {
	t.byPath[rule.Path] = rule
	if missing := len(rule.Path) + 1 - len(t.hasPathOfLength); missing > 0 {
		t.hasPathOfLength = append(t.hasPathOfLength, make([]bool, missing)...)
	}
	t.hasPathOfLength[len(rule.Path)] = true
}

// longestPath returns the length of the longest path of a rule. t may be nil.
func (t *table) longestPath() int {
	if t == nil {
		return 0
	}
	return len(t.hasPathOfLength) - 1
}

// nearest returns the rule at or above a path, or nil. The path need not be valid.
func (t *table) nearest(path []byte) *Rule {
	for end := min(len(path), len(t.hasPathOfLength)); end > 1; end-- {
		endsName := end == len(path) || path[end] == '/'
		if endsName && end < len(t.hasPathOfLength) && t.hasPathOfLength[end] {
			if rule := t.byPath[string(path[:end])]; rule != nil {
				return rule
			}
		}
	}
	return t.root
}

// isLeaf reports whether no other rule lies below this one. It is always false for the root and for SystemPath.
func (t *table) isLeaf(rule *Rule) bool {
	return rule != t.root && rule.Path != SystemPath && len(t.below[rule.Path]) == 0
}

// leadsToOwnRule reports whether a rule below the path lets the client read, so that the path leads to one of the
// client's own subtrees.
func (t *table) leadsToOwnRule(c *client, path []byte) bool {
	return slices.ContainsFunc(t.below[string(path)], func(rule *Rule) bool {
		return rule.Path != SystemPath && rule.admits(c, Read)
	})
}

func (r *Rule) admits(c *client, need Need) bool {
	return c.isAmong(r.Write) || !need.Writes() && c.isAmong(r.Read)
}
