package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/wire"
)

// healthy returns three servers, of which the first leads.
func healthy() []Server {
	var servers []Server
	for i, r := range []role.Role{role.Leader, role.Follower, role.Follower} {
		servers = append(servers, Server{ID: uint32(i + 1), Role: r, Self: &Self{Figures: &Figures{}}})
	}
	servers[0].Self.Members = []string{"server.1=a:1:2", "server.2=b:1:2", "server.3=c:1:2"}
	servers[0].Self.Margin = &wire.Margin{Spare: 1, Summary: "summary", Servers: []wire.StopVerdict{{Number: 1}, {Number: 2}, {Number: 3}}}
	return servers
}

func observe(s *Server, code Code) {
	s.Self.Observations = append(s.Self.Observations, Observation{code, "evidence"})
}

func makeSilent(s *Server) {
	failure := Find(NoAnswer, "does not answer")
	*s = Server{ID: s.ID, Role: Down, Failure: &failure}
}

func markThirdOutOfSync(s []Server) {
	s[0].Self.Margin.Spare = 0
	s[0].Self.Margin.Servers[2].Doubt = "is not in sync"
}

func TestDiagnose(t *testing.T) {
	for _, c := range []struct {
		name    string
		problem func([]Server)
		want    string
	}{
		{"healthy", func([]Server) {}, "ok:"},
		{"a notice is no alarm", func(s []Server) { observe(&s[1], Pauses) }, "ok: pauses@2"},
		{"an incomplete tree", func(s []Server) { observe(&s[2], Waiting); observe(&s[2], TreeIncomplete) }, "critical: tree_incomplete@3"},
		{"the leader's doubt", markThirdOutOfSync, "warning: not_in_sync@3 no_spare@0"},
		{"the cause replaces the doubt", func(s []Server) { markThirdOutOfSync(s); observe(&s[2], DiskFull) }, "critical: disk_full@3 no_spare@0"},
		{"silence has no cause", func(s []Server) { markThirdOutOfSync(s); makeSilent(&s[2]) }, "warning: no_answer@3 no_spare@0"},
		{"a silent leader may still lead", func(s []Server) { makeSilent(&s[0]) }, "warning: no_answer@1"},
		{"no majority", func(s []Server) {
			makeSilent(&s[0])
			makeSilent(&s[1])
			s[2].Role = NotServing
			observe(&s[2], NoService)
		}, "critical: no_leader@0 no_answer@1 no_answer@2 not_serving@3"},
		{"a restored cluster", func(s []Server) {
			makeSilent(&s[0])
			makeSilent(&s[1])
			s[2].Role = NotServing
			observe(&s[2], VotersMissing)
		}, "critical: voters_missing@3 no_answer@1 no_answer@2"},
		{"a member that was started alone", func(s []Server) {
			s[0].Self.Cluster = "a"
			s[2].Self.Cluster = "b"
			s[2].Role = role.Standalone
		}, "critical: two_clusters@1 two_clusters@3"},
		{"nothing answers", func(s []Server) { makeSilent(&s[0]); makeSilent(&s[1]); makeSilent(&s[2]) }, "critical: no_answer@1 no_answer@2 no_answer@3"},
		{"an earlier release's text", func(s []Server) { s[1].Self.Figures = nil; s[1].Problem = "text" }, "warning: reported@2"},
		{"a later release's code", func(s []Server) { observe(&s[1], "new"); observe(&s[0], Pauses) }, "warning: new@2 pauses@1"},
	} {
		servers := healthy()
		c.problem(servers)
		v := Diagnose(servers)
		got := string(v.Level) + ":"
		for _, f := range v.Findings {
			got += fmt.Sprintf(" %s@%d", f.Code, f.Server)
			if f.Evidence == "" || f.Next == "" || !strings.HasPrefix(f.Guide, guide+"#") {
				t.Errorf("%s: %+v is incomplete", c.name, f)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFollowerAloneDoesNotProveHealth(t *testing.T) {
	if v := Diagnose(healthy()[1:2]); strings.Contains(v.Summary, "healthy") {
		t.Errorf("without the leader's answer: %s", v.Summary)
	}
}

// Diagnose takes the first finding for the worst.
func TestCatalogueBeginsWithTheWorst(t *testing.T) {
	order := []Severity{Critical, Warning, Notice}
	if !slices.IsSortedFunc(Catalogue, func(a, b Entry) int { return slices.Index(order, a.Severity) - slices.Index(order, b.Severity) }) {
		t.Error("the catalogue is not sorted by severity")
	}
}
