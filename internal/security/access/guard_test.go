package access

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func members(t testing.TB, texts ...string) (list []Member) {
	t.Helper()
	for _, text := range texts {
		m, err := ParseMember(text)
		require.NoError(t, err)
		list = append(list, m)
	}
	return list
}

func guardOf(rules *Rules, identity string) *Guard {
	scheme, id, _ := strings.Cut(identity, ":")
	return rules.Guard([]Identity{{"ip", "192.0.2.1"}, {scheme, id}})
}

func TestNearestRuleDecides(t *testing.T) {
	rules := New([]Rule{
		{Path: "/t/a", Write: members(t, "sasl:a", "ip:10.0.3.0/24"), Read: members(t, "x509:CN=r")},
		{Path: "/t/a/x/b", Write: members(t, "sasl:b")},
		{Path: "/t/a/public", Read: members(t, "world:anyone")},
		{Path: "/t/job-0000000007", Write: members(t, "sasl:a")},
		{Path: "/closed"},
	})
	for _, c := range []struct {
		who, path string
		need      Need
		refusedBy string
	}{
		{"sasl:a", "/t/a", Write, ""},
		{"sasl:a", "/t/a/deep/below/the/longest/rule", Control, ""},
		{"sasl:b", "/t/a/deep/below/the/longest/rule", Read, "/t/a"},
		{"sasl:b", "/t/ab", Write, ""},
		{"digest:a", "/t/a", Read, "/t/a"},
		{"sasl:super", "/t/a", Write, ""},
		{"sasl:super", "/closed", Read, "/closed"},
		{"ip:10.0.3.9", "/t/a", Write, ""},
		{"ip:::ffff:10.0.3.9", "/t/a", Write, ""},
		{"ip:10.0.4.9", "/t/a", Read, "/t/a"},
		{"x509:CN=r", "/t/a/n", Read, ""},
		{"x509:CN=r", "/t/a/n", Create, "/t/a"},
		{"sasl:b", "/t/a/public/n", Read, ""},
		{"sasl:a", "/t/a/public/n", Write, "/t/a/public"},
		{"sasl:a", "/t/a/x/b/n", Read, "/t/a/x/b"},

		{"sasl:b", "/t/a/x", Pass, ""},
		{"sasl:b", "/t/a/x", Read, "/t/a"},
		{"sasl:c", "/t/a/x", Pass, "/t/a"},
		{"sasl:b", "/t/a/y", Pass, "/t/a"},
		{"sasl:a", "/t/a/x", Write, ""},
		{"sasl:a", "/t/a/x", Control, "/t/a/x/b"},
		{"sasl:a", "/", Control, "/closed"},

		{"sasl:b", "/t/a/", CreateSequential, "/t/a"},
		{"sasl:b", "/t/a/x/b", CreateSequential, "/t/a"},
		{"sasl:b", "/t/a", CreateSequential, ""},
		{"sasl:b", "/t/job-", CreateSequential, "/t/job-0000000007"},

		{"sasl:a", "/zookeeper/quota/t", Read, ""},
		{"sasl:a", "/zookeeper/quota/t", Create, "/zookeeper"},
		{"sasl:a", "/zookeeper/config", Read, ""},
		{"sasl:a", "/zookeeper/config/guest-0", Create, "/zookeeper"},
		{"sasl:a", "", Read, ""},
		{"sasl:a", "no slash", CreateSequential, ""},
	} {
		g := guardOf(rules, c.who)
		allowed := g.Allows([]byte(c.path), c.need)
		if r := g.Take(); allowed != (c.refusedBy == "") || r.Rule != c.refusedBy || r.Trial {
			t.Errorf("%+v: allowed %v, with %+v", c, allowed, r)
		}
	}
}

// TestCachedSubtreeChangesNoDecision: a guard remembers a subtree, which must not let its client into another.
func TestCachedSubtreeChangesNoDecision(t *testing.T) {
	a := members(t, "sasl:a")
	rules := New([]Rule{{Path: "/", Write: a}, {Path: "/w", Write: a}, {Path: "/r", Read: a}, {Path: "/wx"}, {Path: "/n", Write: a},
		{Path: "/n/x"}, {Path: "/r2", Write: a, Trial: true}, {Path: "/w/x", Trial: true}})
	type question struct {
		path string
		need Need
	}
	var all []question
	for path := range strings.FieldsSeq("/ // /w /w/x /w/y /r /r/x /r2/x /wx /wx/y /n /n/x /n/y /zookeeper/quota /zookeeper/config/x") {
		for need := Pass; need <= Control; need++ {
			all = append(all, question{path, need})
		}
	}
	answer := func(g *Guard, q question) string { return fmt.Sprint(g.Allows([]byte(q.path), q.need), g.Take()) }
	for _, second := range all {
		want := answer(guardOf(rules, "sasl:a"), second)
		for _, first := range all {
			g := guardOf(rules, "sasl:a")
			answer(g, first)
			if got := answer(g, second); got != want {
				t.Fatalf("%v after %v: got %s, want %s", second, first, got, want)
			}
		}
	}
}

func TestRuleForSystemPathNamesWriters(t *testing.T) {
	rules := New([]Rule{{Path: "/"}, {Path: SystemPath, Write: members(t, "sasl:a")}})
	quota := []byte("/zookeeper/quota/t")
	a, b := guardOf(rules, "sasl:a"), guardOf(rules, "sasl:b")
	if !a.Allows(quota, Create) || b.Allows(quota, Create) || !b.Allows(quota, Read) || b.Allows([]byte("/"), Pass) {
		t.Error("all may read the quotas, and only the writers may change them")
	}
}

func TestTrialReportsButOpensNothing(t *testing.T) {
	trial := Rule{Path: "/t/a", Write: members(t, "sasl:a"), Trial: true}
	path := []byte("/t/a/n")
	g := guardOf(New([]Rule{trial}), "sasl:b")
	if want := (Refusal{Rule: "/t/a", Path: "/t/a/n", Writes: true, Trial: true}); !g.Allows(path, Write) || g.Take() != want {
		t.Error("a trial must allow the write, and report it")
	}
	if guardOf(New([]Rule{trial, {Path: "/"}}), "sasl:a").Allows(path, Read) {
		t.Error("a rule on trial has opened a closed subtree")
	}
	g = guardOf(New([]Rule{trial, {Path: "/", Trial: true}}), "sasl:a")
	require.True(t, g.Allows([]byte("/t"), Create))
	require.Equal(t, Refusal{Rule: "/", Path: "/t", Writes: true, Trial: true, UnlessExists: true}, g.Take())
}

func TestFingerprint(t *testing.T) {
	fingerprintOf := func(trial bool, write ...string) string {
		return New([]Rule{{Path: "/a", Write: members(t, write...), Trial: trial}}).Fingerprint()
	}
	base := fingerprintOf(false, "sasl:a", "digest:b:one")
	if fingerprintOf(false, "digest:b:two", "sasl:a") != base {
		t.Error("it depends on the order, or on the hash of a password")
	}
	if fingerprintOf(true, "sasl:a", "digest:b:one") == base || fingerprintOf(false, "sasl:a", "digest:c:one") == base {
		t.Error("different rules have the same fingerprint")
	}
}

func BenchmarkAllows(b *testing.B) {
	list := []Rule{{Path: "/"}}
	for i := range 100 {
		list = append(list, Rule{Path: fmt.Sprint("/teams/team", i), Write: members(b, fmt.Sprint("sasl:team", i))})
	}
	g, path := guardOf(New(list), "sasl:team42"), []byte("/teams/team42/brokers/topics/orders")
	for b.Loop() {
		if !g.Allows(path, Write) {
			b.Fatal("refused")
		}
	}
}
