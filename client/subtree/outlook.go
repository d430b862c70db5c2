package subtree

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// Outlook is what a dry run has found, apart from the changes of nodes.
type Outlook struct {
	// Counters are the sequence counters that would be raised, sorted by their paths.
	Counters []CounterRaise `json:"counters"`
	// Quotas has a message for people about each hard quota that the changes fit into, or says why that is unknown.
	Quotas []string `json:"quotas"`
}

// CounterRaise is the work of raising one node's sequence counter. Each step creates and deletes a child.
type CounterRaise struct {
	Path  string `json:"path"`
	Steps int64  `json:"steps"`
}

// String returns a line for a plan, such as "counter /queue: 5 steps".
func (c CounterRaise) String() string {
	return fmt.Sprintf("counter %s: %s", wording.PrintableLine(c.Path), wording.Plural(int(c.Steps), "step"))
}

// Steps returns the steps of all counters together.
func (o Outlook) Steps() (steps int64) {
	for _, c := range o.Counters {
		steps += c.Steps
	}
	return steps
}

func (o Outlook) sorted() Outlook {
	slices.SortFunc(o.Counters, func(a, b CounterRaise) int { return cmp.Compare(a.Path, b.Path) })
	return o
}

// Outlook returns what the plan needs besides its Changes. It has the quotas only after Apply.
func (p *Plan) Outlook() Outlook {
	o := Outlook{Quotas: p.quotas}
	for _, l := range p.counters {
		o.Counters = append(o.Counters, CounterRaise{l.parent, l.steps})
	}
	return o.sorted()
}
