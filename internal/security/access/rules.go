package access

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
)

// Rule says who may use a subtree. Writers may also read.
type Rule struct {
	Path        string
	Write, Read []Member
	Trial       bool // a dry run: the rule refuses nothing, but reports what it would refuse
}

// Rules are all rules of a server. The nil value has none.
type Rules struct {
	list        []Rule // sorted by path
	fingerprint string

	// There are two tables, because the nearest rule decides: in a single table, a dry-run rule would open a part of a
	// subtree that an enforced rule has closed.
	enforced    *table // without the dry-run rules; nil if all rules are dry runs
	withDryRuns *table // all rules; nil if none is a dry run
}

// New returns the rules in a list, whose paths must be valid and distinct. It returns nil for an empty list.
func New(list []Rule) *Rules {
	if len(list) == 0 {
		return nil
	}
	list = slices.SortedFunc(slices.Values(list), func(a, b Rule) int { return strings.Compare(a.Path, b.Path) })
	r := &Rules{list: list, fingerprint: fingerprint(list)}
	enforced := slices.DeleteFunc(slices.Clone(list), func(rule Rule) bool { return rule.Trial })
	if len(enforced) > 0 {
		r.enforced = newTable(enforced)
	}
	if len(enforced) < len(list) {
		r.withDryRuns = newTable(list)
	}
	return r
}

// Count returns the number of rules, and how many of them are dry runs (trial = true).
func (r *Rules) Count() (all, dryRuns int) {
	if r == nil {
		return 0, 0
	}
	for i := range r.list {
		if r.list[i].Trial {
			dryRuns++
		}
	}
	return len(r.list), dryRuns
}

// Networks yields the addresses and networks that the rules name, some more than once.
func (r *Rules) Networks(yield func(netip.Prefix) bool) {
	if r == nil {
		return
	}
	for _, rule := range r.list {
		for _, m := range slices.Concat(rule.Write, rule.Read) {
			if m.Scheme == "ip" && !yield(m.network) {
				return
			}
		}
	}
}

// Enforced reports whether any rule is in force.
func (r *Rules) Enforced() bool { return r != nil && r.enforced != nil }

// WholeTree returns the refusal for a client without admin rights that uses a four-letter word or an admin command
// which shows or changes the whole tree. Once access rules exist, the ACLs no longer decide who may do that. ok is
// false if there are no rules.
func (r *Rules) WholeTree() (refusal Refusal, ok bool) {
	return Refusal{Trial: !r.Enforced()}, r != nil
}

// Equal reports whether both have the same rules.
func (r *Rules) Equal(other *Rules) bool {
	if r == nil || other == nil {
		return r == other
	}
	return reflect.DeepEqual(r.list, other.list)
}

// Fingerprint returns a hash with which servers compare their rules, or "" if there are none. Any client may see the
// fingerprint, so password hashes are left out when it is computed.
func (r *Rules) Fingerprint() string {
	if r == nil {
		return ""
	}
	return r.fingerprint
}

// Text returns all that the rules say, including the hashes of passwords. Equivalent orders of the rules and members give the same text.
func (r *Rules) Text() string {
	return string(describe(r.list, func(id Identity) string { return id.Scheme + ":" + id.ID }))
}

func fingerprint(sorted []Rule) string {
	sum := sha256.Sum256(describe(sorted, Identity.Public))
	return fmt.Sprintf("%x", sum[:6])
}

func describe(sorted []Rule, name func(Identity) string) (text []byte) {
	names := func(members []Member) (all []string) {
		for _, m := range members {
			all = append(all, name(m.Identity))
		}
		slices.Sort(all)
		return all
	}
	for _, rule := range sorted {
		text = fmt.Appendf(text, "%q %q %q %t\n", rule.Path, names(rule.Write), names(rule.Read), rule.Trial)
	}
	return text
}
