package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestServersWithOtherAccessRulesAreNamed(t *testing.T) {
	with := func(fingerprint string) Server {
		return Server{Version: "3.9.4-zabkeeper-0.6.0", Self: &Self{Clients: wire.ClientRules{Access: fingerprint}}}
	}
	withGuest := with("a")
	withGuest.Role = "leader"
	withGuest.Guests = []Server{{ID: 7, Self: &Self{}}}
	for _, c := range []struct {
		servers []Server
		want    []string
	}{
		{[]Server{with(""), with("")}, nil},
		{[]Server{with("a"), with("a"), {Role: Down}}, nil},
		{[]Server{with("b"), with("a"), with("a")}, []string{"1: its access rules have the fingerprint b, and those of server 2 have a"}},
		{[]Server{with(""), with(""), with("a")}, []string{"1: it has no access rules", "2: it has no access rules"}},
		{[]Server{withGuest}, []string{"7: it has no access rules"}},
		{[]Server{with("a"), {Version: "3.8.4-abc"}}, []string{"2: it runs ZooKeeper 3.8.4"}},
	} {
		for i := range c.servers {
			c.servers[i].ID = uint32(i + 1)
		}
		var got []string
		for _, f := range Diagnose(c.servers).Findings {
			if f.Code == RulesDiffer {
				got = append(got, fmt.Sprintf("%d: %s", f.Server, f.Evidence))
			}
		}
		if len(got) != len(c.want) {
			t.Fatalf("got %q, want %q", got, c.want)
		}
		for i := range got {
			if !strings.HasPrefix(got[i], c.want[i]) {
				t.Errorf("got %q, want %q", got[i], c.want[i])
			}
		}
	}
}
