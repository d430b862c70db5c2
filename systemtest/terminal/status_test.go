package terminal

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// awaitTable waits until the screen begins with the headings of the table, and each pattern matches a line.
func (w *window) awaitTable(patterns ...string) {
	w.Helper()
	var screen string
	defer func() { w.Logf("the screen:\n%s", screen) }()
	headings := regexp.MustCompile(`^SERVER +ROLE +LEADER +EPOCH .*WHY\n`)
	processes.Eventually(w, fmt.Sprintf("the terminal shows %q", patterns), func() bool {
		screen = w.tmux("capture-pane", "-p")
		for _, p := range patterns {
			if !regexp.MustCompile("(?m)^" + p).MatchString(screen) {
				return false
			}
		}
		return headings.MatchString(screen) && strings.Contains(screen, "Press q to quit.")
	})
}

// rowsOf returns patterns for the rows of all servers. leader is nil if there is none.
func rowsOf(c *processes.Cluster, leader *processes.Server, down map[int]bool) (rows []string) {
	for _, s := range c.Servers {
		row := fmt.Sprintf("%d %s +", s.ID, s.Client)
		switch {
		case down[s.ID]:
			row += "down"
		case leader == nil:
			row += "not serving"
		case s == leader:
			row += fmt.Sprintf(`leader +%d +\d+ .*elected`, leader.ID)
		default:
			row += fmt.Sprintf(`follower +%d +\d+ .*server`, leader.ID)
		}
		rows = append(rows, row)
	}
	return rows
}

// TestWatchThroughThreeKills follows docs/internals/launcher.md.
func TestWatchThroughThreeKills(t *testing.T) {
	t.Parallel()
	w := newWindow(t)
	cluster := processes.New(t, 5)
	w.press(processes.Binary+" status --watch "+cluster.Addresses()[0], "Enter")
	down := map[int]bool{}
	for range 3 {
		leader := cluster.AwaitLeader()
		w.awaitTable(append(rowsOf(cluster, leader, down), fmt.Sprintf(`server %d leads epoch \d+: elected`, leader.ID))...)
		leader.Kill()
		down[leader.ID] = true
	}
	w.awaitTable(append(rowsOf(cluster, nil, down), "no server leads", "no_leader")...)
	cluster.StartAll()
	w.awaitTable(rowsOf(cluster, cluster.AwaitLeader(), nil)...)
	w.press("q")
	w.awaitText("ready>")
}

func TestWatchFollowsTheMembers(t *testing.T) {
	t.Parallel()
	w := newWindow(t)
	c := processes.New(t, 3)
	c.Plan(1)
	first := c.Addresses()[0]
	w.press(processes.Binary+" status --watch "+first, "Enter")
	w.awaitTable("3 ")
	joined := c.Join()
	c.AwaitServing(joined)
	processes.Must(t, processes.Binary, "node", "add", "--server", first, joined.Client)
	w.awaitTable("4 " + joined.Client + " +follower")
	processes.Must(t, processes.Binary, "node", "remove", "--server", first, "4")
	joined.Kill()
	w.awaitTable(`3 .*\n\n`, ".* server 4: no longer a member")
}
