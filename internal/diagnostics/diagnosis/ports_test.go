package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClosedPortIsNamedOnlyIfItsServerRuns(t *testing.T) {
	const failure = "cannot connect to the server_port of server 3 at c:2: the TCP connection timed out"
	evidenceOf := func(third func(*Server)) (all []string) {
		servers := healthy()
		servers[0].Self.Unreached = map[uint32]string{3: failure}
		third(&servers[2])
		for _, f := range Diagnose(servers).Findings {
			all = append(all, f.Evidence)
		}
		return all
	}
	require.Equal(t, []string{"evidence", "server 1 " + failure}, evidenceOf(func(s *Server) { observe(s, NoService) }))
	require.Equal(t, []string{"does not answer"}, evidenceOf(makeSilent))
	require.Empty(t, evidenceOf(func(*Server) {}), "it has just come back")
}

func TestAdviceForNoSpareDoesNotLeadBackToStatus(t *testing.T) {
	servers := healthy()
	servers[0].Self.Margin.Spare = 0
	finding := Diagnose(servers).Findings[0]
	require.Equal(t, NoSpare, finding.Code)
	require.NotContains(t, finding.Next, "status")
	require.Contains(t, NoSpare.Entry().Next, finding.Next)
}
