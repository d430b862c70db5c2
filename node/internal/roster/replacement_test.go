package roster

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab"
)

func TestOnlyAReplacementAsksForTheTable(t *testing.T) {
	r, cfg := runningRoster()
	r.opt.TableHash = 5
	for name, c := range map[string]struct {
		change func(*Hello)
		want   bool
	}{
		"a replacement":       {func(*Hello) {}, true},
		"the voter runs":      {func(h *Hello) { h.Present = cfg.Member(2).Incarnation }, false},
		"it has data":         {func(h *Hello) { h.Cluster = cfg.Cluster }, false},
		"the same table":      {func(h *Hello) { h.TableHash = 5 }, false},
		"no table":            {func(h *Hello) { h.TableHash = 0 }, false},
		"the voter's address": {func(h *Hello) { h.At = parsed("server.2=a2:1:2") }, false},
		"an observer":         {func(h *Hello) { h.Server = 3 }, false},
	} {
		h := Hello{Server: 2, Incarnation: zab.Incarnation{9}, TableHash: 6, At: parsed("server.2=c2:1:2")}
		c.change(&h)
		if v, _ := r.CheckHello(&h); v.MayReplaceLost != c.want {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

// Any other edit waits for a restart.
func TestOnlyTheLostRowIsAdopted(t *testing.T) {
	for name, c := range map[string]struct {
		edit func([]zab.Member) []zab.Member
		want bool
	}{
		"only that row":       {func(m []zab.Member) []zab.Member { return m }, true},
		"another server too":  {func(m []zab.Member) []zab.Member { return append(m, zab.Member{ID: 4, Address: "a4:1:2"}) }, false},
		"one server less":     {func(m []zab.Member) []zab.Member { return m[:2] }, false},
		"another number":      {func(m []zab.Member) []zab.Member { m[2].ID = 4; return m }, false},
		"another address too": {func(m []zab.Member) []zab.Member { m[0].Address = "c1:1:2"; return m }, false},
		"another role":        {func(m []zab.Member) []zab.Member { m[2].Voter = true; return m }, false},
		"another weight":      {func(m []zab.Member) []zab.Member { m[1].Vote.Weight = 3; return m }, false},
		"the old address":     {func(m []zab.Member) []zab.Member { m[1].Address = "a2:1:2"; return m }, false},
	} {
		r, cfg := runningRoster()
		table := slices.Clone(cfg.Members)
		table[1].Address = "c2:1:2"
		if adopted := r.AdoptTableForLostVoter(2, c.edit(table), nil, 6); adopted != c.want {
			t.Errorf("%s: adopted is %v", name, adopted)
		}
		if expected := slices.Contains(r.find(2).expectedAddresses(), "c2:2"); expected != c.want {
			t.Errorf("%s: the new address counts: %v", name, expected)
		}
	}
}
