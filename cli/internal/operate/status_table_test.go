package operate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/wire"
)

// busyPair returns a leader and its follower, with long numbers.
func busyPair(host string) []diagnosis.Server {
	var servers []diagnosis.Server
	for i, r := range []role.Role{role.Leader, role.Follower} {
		servers = append(servers, diagnosis.Server{ID: uint32(i + 1), Address: fmt.Sprintf("%s%d:2181", host, i+1), Role: r,
			Version: "3.9.3-zabkeeper-0.5.0", Zxid: "0x12300045678", Connections: 12345,
			Self: &diagnosis.Self{Mode: string(r), Figures: &diagnosis.Figures{}}})
	}
	servers[0].Self.Followers = []wire.FollowerStatus{{Number: 2, UpToDate: true, RoundTripMs: 12.3, LagMs: 45}}
	return servers
}

func TestStatusFitsEightyColumns(t *testing.T) {
	for _, c := range []struct {
		host     string
		terminal bool
		evidence string
	}{
		{"192.168.1.", false, "short"},
		{"192.168.100.10", true, "short"},
		{"zabkeeper.prod.example.org-", true, strings.Repeat("long ", 50)},
	} {
		servers := busyPair(c.host)
		for _, e := range diagnosis.Catalogue {
			servers[1].Self.Observations = append(servers[1].Self.Observations, diagnosis.Observation{Code: e.Code, Evidence: c.evidence})
		}
		for _, line := range (statusScreen{width: 80, terminal: c.terminal}).lines(servers, diagnosis.Diagnose(servers)) {
			if utf8.RuneCountInString(line) > 80 {
				t.Errorf("too wide: %s", line)
			}
		}
	}
}

func TestScriptsGetEveryColumnOfStatus(t *testing.T) {
	servers := busyPair(strings.Repeat("long.", 10))
	row := statusScreen{width: 80}.lines(servers, diagnosis.Diagnose(servers))[2]
	cells := regexp.MustCompile("  +").Split(row, -1)
	if got := strings.Join(cells[1:], "|"); got != "follower|291|0x12300045678|12345|0.5.0|12.3ms|45ms" {
		t.Errorf("got %s", got)
	}
}

func TestWatchPrintsJSONAfterEachChange(t *testing.T) {
	var out bytes.Buffer
	w := &statusWatch{env: &cluster.Environment{Stdout: &out}, output: console.JSON, servers: busyPair("n"),
		positions: map[string]position{}, reported: map[string][]diagnosis.Code{}}
	for _, observations := range [][]diagnosis.Observation{nil, nil, {{Code: diagnosis.DiskFull, Evidence: "full"}}, nil} {
		w.servers[1].Self.Observations = observations
		w.verdict = diagnosis.Diagnose(w.servers)
		require.NoError(t, w.show(w.findChanges()))
	}
	var levels []diagnosis.Severity
	for line := range strings.Lines(out.String()) {
		var state struct{ Verdict diagnosis.Verdict }
		require.NoError(t, json.Unmarshal([]byte(line), &state))
		levels = append(levels, state.Verdict.Level)
	}
	if fmt.Sprint(levels) != "[ok critical ok]" || !strings.Contains(out.String(), "server 2: healthy again") {
		t.Errorf("got %s", &out)
	}
}

func TestLinesInAPipeHaveDates(t *testing.T) {
	var out bytes.Buffer
	env := &cluster.Environment{Stdout: &out, Stderr: &out}
	w := &statusWatch{env: env, output: console.Text, servers: busyPair("n"), positions: map[string]position{}}
	require.NoError(t, w.show(w.findChanges()))
	env.SayTime("a remark")
	require.Regexp(t, `^(\d{4}-\d\d-\d\dT[\d:.]{12}(Z|[-+][\d:]{5}) .*\n){3,}$`, out.String())
}

func TestWatchFitsEveryScreen(t *testing.T) {
	longtests.SkipUnderRace(t)
	w := &statusWatch{servers: busyPair("n"), changes: slices.Repeat([]string{strings.Repeat("change ", 30)}, changesShown)}
	w.servers[0].Self.Why = strings.Repeat("reason ", 20)
	for _, e := range diagnosis.Catalogue {
		w.servers[1].Self.Observations = append(w.servers[1].Self.Observations, diagnosis.Observation{Code: e.Code, Evidence: "evidence"})
	}
	w.verdict = diagnosis.Diagnose(w.servers)
	for _, width := range []int{60, 80, 200} {
		for height := 4; height < 200; height++ {
			lines := w.frame(statusScreen{width: width, height: height, terminal: true})
			tooWide := slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > width })
			if len(lines) >= height || tooWide || !strings.HasSuffix(lines[0], "WHY") || !strings.HasPrefix(lines[2], "2 n2") {
				t.Fatalf("%d by %d:\n%s", width, height, strings.Join(lines, "\n"))
			}
		}
	}
}

// TestPipeGetsTheFindings: scripts search the output for codes such as no_leader.
func TestPipeGetsTheFindings(t *testing.T) {
	servers := []diagnosis.Server{
		{ID: 1, Address: "n1:2181", Role: diagnosis.NotServing, Problem: "no leader"},
		{ID: 2, Address: "n2:2181", Role: diagnosis.Down, Failure: new(diagnosis.Find(diagnosis.ServerDown, "refused"))},
	}
	var out, errs strings.Builder
	err := showStatus(&cluster.Environment{Stdout: &out, Stderr: &errs}, servers, console.Text)
	if err == nil || !strings.Contains(out.String(), "no_leader") || errs.Len() > 0 {
		t.Errorf("got %v\n%s\nand on standard error\n%s", err, &out, &errs)
	}
}

func TestJournalAdviceIsOnlyForTheInstalledService(t *testing.T) {
	servers := []diagnosis.Server{{Address: "n1:2181", Role: diagnosis.Down, Failure: new(diagnosis.Find(diagnosis.ServerDown, "refused"))}}
	if next := diagnosis.Diagnose(servers).Findings[0].Next; strings.Contains(next, "journalctl") {
		t.Errorf("any server: %s", next)
	}
	if next := diagnosis.Diagnose(adviseForService(servers)).Findings[0].Next; !strings.Contains(next, "journalctl") {
		t.Errorf("a service: %s", next)
	}
}

func TestWrapKeepsAChainOfCommandsWhole(t *testing.T) {
	lines := wrap("as the server's user run 'test ! -e b && mv a b', and start it", 20)
	require.Equal(t, []string{"as the server's user", "    run", "    'test ! -e b && mv a b',", "    and start it"}, lines)
}

func TestMarginIsRewordedOnlyForPeople(t *testing.T) {
	const summary = "The leader's own words."
	terminal := statusScreen{width: 80, terminal: true}
	pipe := statusScreen{width: 80}
	for spare, want := range map[int]string{
		0: summary,
		1: "The cluster tolerates the failure of one server.",
		2: "The cluster tolerates the failure of 2 servers.",
	} {
		margin := &wire.Margin{Spare: spare, Summary: summary}
		require.Equal(t, []string{want}, terminal.margin(margin, nil))
		require.Equal(t, []string{summary}, pipe.margin(margin, nil))
	}
}
