package access

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Libraries check or create each parent of their subtree, also when they only read it.
func TestParentsOfARuleAreOpenOnlyToItsMembers(t *testing.T) {
	rules := New([]Rule{{Path: "/"}, {Path: "/teams/a", Write: members(t, "sasl:writer"), Read: members(t, "sasl:reader")}})
	for who, passes := range map[string]bool{"sasl:writer": true, "sasl:reader": true, "sasl:outsider": false} {
		for _, parent := range []string{"/", "/teams"} {
			g := guardOf(rules, who)
			assert.Equal(t, passes, g.Allows([]byte(parent), Pass), "%s at %s", who, parent)
			g.Take()
			assert.False(t, g.Allows([]byte(parent), Create), "%s at %s", who, parent)
			assert.Equal(t, passes, g.ExcusesExisting(), "%s at %s", who, parent)
			g.Take()
			assert.False(t, g.Allows([]byte(parent), Write), "%s at %s", who, parent)
			assert.False(t, g.ExcusesExisting(), "only a create is excused")
		}
	}
}

func TestSuperUserOfSASLStandsForNoOtherScheme(t *testing.T) {
	rules := New([]Rule{{Path: "/a", Write: members(t, "x509:CN=a", "digest:a:hash")}})
	assert.False(t, guardOf(rules, "sasl:super").Allows([]byte("/a"), Read))
}

// Most of these would admit no client, but world:nobody would admit all.
func TestMistypedMembersAreRefused(t *testing.T) {
	for _, text := range []string{"world:nobody", "ip:10.0.3", "ip:fe80::1%eth0", "digest:a", "digest::hash", "sasl:", "sasl:*", "x509:a", "a"} {
		_, err := ParseMember(text)
		assert.Error(t, err, text)
	}
}

// One request can ask about several paths. If the guard kept the trial's refusal, the request would count as allowed.
func TestRealRefusalOutranksATrial(t *testing.T) {
	rules := New([]Rule{{Path: "/closed"}, {Path: "/also-closed"}, {Path: "/trial", Trial: true}})
	g := guardOf(rules, "sasl:a")
	for _, path := range []string{"/trial", "/closed", "/trial", "/also-closed"} {
		g.Allows([]byte(path), Read)
	}
	assert.Equal(t, Refusal{Rule: "/closed", Path: "/closed"}, g.Take())
}

// A reload keeps the rules in force if the new ones are equal.
func TestFirstRulesDifferFromNone(t *testing.T) {
	some := New([]Rule{{Path: "/a"}})
	assert.False(t, New(nil).Equal(some))
	assert.False(t, some.Equal(New(nil)))
	assert.False(t, some.Equal(New([]Rule{{Path: "/b"}})))
}
