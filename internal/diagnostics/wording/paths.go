package wording

import (
	"fmt"
	"strings"
)

// pathsNamedMax is how many paths a message names.
const pathsNamedMax = 10

// Paths counts the znodes that a message is about, and keeps the first ones to name them. The zero
// value is empty.
type Paths struct {
	count int
	first []string
}

// Add counts a znode.
func (p *Paths) Add(path string) {
	p.count++
	if len(p.first) < pathsNamedMax {
		p.first = append(p.first, PrintableLine(path))
	}
}

// Len returns the number of znodes.
func (p *Paths) Len() int { return p.count }

// String returns a phrase such as "2 nodes (/a, /b)".
func (p *Paths) String() string {
	names := strings.Join(p.first, ", ")
	if more := p.count - len(p.first); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s (%s)", Plural(p.count, "node"), names)
}
