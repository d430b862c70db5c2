package subtree

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/ipscheme"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// strictCheck finds the mistakes of people in lines whose syntax is right. It keeps hashes in place of paths and values,
// because an input can have millions of them.
type strictCheck struct {
	seed maphash.Seed
	// The lines that are outside any export, and those of the current one. Two exports may disagree.
	loose, exported map[uint64]seenLine
	// firstBelow has the paths that have no line yet, and the first line below each. It is nil if the order is not checked.
	firstBelow map[uint64]int
}

type seenLine struct{ number, content uint32 }

func newStrictCheck() *strictCheck {
	return &strictCheck{seed: maphash.MakeSeed(), loose: map[uint64]seenLine{}, exported: map[uint64]seenLine{}}
}

func (s *strictCheck) beginExport() {
	clear(s.exported)
	clear(s.firstBelow)
}

func (s *strictCheck) check(n *input) error {
	if err := checkACL(n); err != nil {
		return err
	}
	key, line := maphash.String(s.seed, n.Path), seenLine{uint32(n.line), s.hashContent(n)}
	for _, lines := range []map[uint64]seenLine{s.loose, s.exported} {
		if earlier, seen := lines[key]; seen && earlier.content != line.content {
			return unusableError(fmt.Sprintf("line %d has the same path with other content; remove one of the two", earlier.number))
		}
	}
	part := s.loose
	if n.announced {
		part = s.exported
	}
	part[key] = line
	if s.firstBelow == nil {
		return nil
	}
	if below, late := s.firstBelow[key]; late {
		return unusableError(fmt.Sprintf("line %d has a node below it; move this line before that one, because parents come first", below))
	}
	for above := wire.Parent(n.Path); above != ""; above = wire.Parent(above) {
		key := maphash.String(s.seed, above)
		if _, hasLine := part[key]; hasLine || s.firstBelow[key] != 0 {
			break
		}
		s.firstBelow[key] = n.line
	}
	return nil
}

// hashContent returns the same number for lines that differ only in their spelling.
func (s *strictCheck) hashContent(n *input) uint32 {
	content := struct {
		hasData        bool
		data           uint64
		counter, ttlMs int64
	}{n.Bytes != nil, maphash.Bytes(s.seed, n.Bytes), -1, n.TTLMs}
	if n.Text != nil {
		content.hasData, content.data = true, maphash.String(s.seed, *n.Text)
	}
	if n.Counter != nil {
		content.counter = *n.Counter
	}
	sum := maphash.Comparable(s.seed, content)
	for _, entry := range n.acl {
		sum += maphash.Comparable(s.seed, entry) // in any order
	}
	return uint32(sum)
}

// checkACL refuses entries that every server refuses, and passwords in place of their hashes. An export may have such a
// password, because a copy must equal its original. Hidden digests have a refusal of their own, which users can waive.
func checkACL(n *input) error {
	if i := slices.IndexFunc(n.acl, isInvalid); i >= 0 {
		return unusableError(fmt.Sprintf("invalid ACL entry %q; the scheme world has only the id anyone, "+
			"and the scheme ip needs an address or a network, as in ip:10.0.0.0/8:r", n.acl[i]))
	}
	if n.announced || defaultacl.HidesDigests(n.acl) {
		return nil
	}
	if err := defaultacl.CheckWritten(n.acl); err != nil {
		return unusableError(err.Error())
	}
	return nil
}

func isInvalid(entry client.ACL) bool {
	switch entry.ID.Scheme {
	case "world":
		return entry.ID.ID != "anyone"
	case "ip":
		_, ok := ipscheme.Parse(entry.ID.ID)
		return !ok
	}
	return false
}
