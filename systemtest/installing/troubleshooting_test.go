package installing

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const troubleshooting = "../../docs/troubleshooting.md"

var entryHeading = regexp.MustCompile(`(?m)^## (.+)$`)

func TestEveryTroubleHasATest(t *testing.T) {
	var headings, tested []string
	for _, h := range entryHeading.FindAllStringSubmatch(readFile(t, troubleshooting), -1) {
		headings = append(headings, h[1])
	}
	for _, trouble := range troubleshootingCases {
		if trouble.procedure == "" { // a procedure is on another page
			tested = append(tested, trouble.heading)
		}
	}
	if !slices.Equal(headings, tested) {
		t.Errorf("%s has the entries\n%q\nbut there are tests for\n%q", troubleshooting, headings, tested)
	}
}

// sitesAtOnce is how many clusters run at the same time. They mostly wait.
const sitesAtOnce = 7

// TestTroubleshooting causes each problem of troubleshooting.md on a cluster of its own, and types the commands of its entry.
// It does not run in parallel with the other tests, because a machine that they overload has real problems.
func TestTroubleshooting(t *testing.T) {
	network.Need(t)
	for _, program := range []string{"unshare", "curl", "strace"} {
		processes.NeedProgram(t, program)
	}
	page := readFile(t, troubleshooting)
	slots := make(chan struct{}, sitesAtOnce)
	var all sync.WaitGroup
	for _, trouble := range troubleshootingCases {
		if trouble.test == nil {
			continue
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			t.Run(trouble.heading, func(t *testing.T) {
				e := &entry{T: t, site: newSite(t, trouble.changes)}
				if trouble.procedure != "" {
					e.blocks = blocks(proceduresOfManual(t)[trouble.procedure])
				} else {
					e.blocks = section(t, page, trouble.heading)
				}
				e.awaitHealthy()
				trouble.test(e)
				if len(e.blocks) > 0 {
					t.Errorf("the test has not typed %q", e.blocks[0].lines)
				}
			})
		})
	}
	all.Wait()
}

// entry is a section of the page, with the cluster on which it is followed.
type entry struct {
	*testing.T
	*site
	blocks        []block  // that have not been typed
	substitutions []string // pairs: an example of the page, and what the reader types instead
}

// eventually repeats check until it returns no complaint.
func (e *entry) eventually(check func() (complaint string)) {
	e.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
		complaint := check()
		if complaint == "" {
			return
		}
		if time.Now().After(deadline) {
			e.Fatal(complaint)
		}
	}
}

// isReadOnlyCommand matches the commands that a reader repeats until they show what the page shows.
var isReadOnlyCommand = regexp.MustCompile(`^(zabkeeper (status|history|top --once|backup list)|journalctl) ?`)

// follow types the next block of the page, and compares the output. A command may fail if the page shows its output.
func (e *entry) follow(h *host) (output string) {
	e.Helper()
	if len(e.blocks) == 0 {
		e.Fatal("the page has no more commands")
	}
	for _, c := range e.blocks[0].commands() {
		text := strings.NewReplacer(e.substitutions...).Replace(c.text)
		e.eventually(func() string {
			out, err := h.try(text)
			lacks := firstMissingLine(c.shown, out)
			if lacks == "" && (err == nil || len(c.shown) > 0) {
				output += out
				return ""
			}
			complaint := fmt.Sprintf("%s: %s\nthe output lacks %q, or the command has failed: %v\n%s", h.name, text, lacks, err != nil, out)
			if !isReadOnlyCommand.MatchString(text) {
				e.Fatal(complaint)
			}
			return complaint
		})
	}
	e.blocks = e.blocks[1:]
	return output
}

// cause is a diagnosis code and the server that it concerns; 0 for the cluster, or for any server.
type cause struct {
	code   diagnosis.Code
	server uint32
}

// awaitDiagnosis waits until all three ways to ask name the cause: status on a server's machine without flags, status with TLS on the
// reader's machine, and that server's web page. Besides notices, they may name only the given effects.
func (e *entry) awaitDiagnosis(h *host, want cause, effects ...diagnosis.Code) {
	e.Helper()
	for _, way := range []struct {
		at      *host
		command string
	}{
		{h, "zabkeeper status --timeout 1s -o json"},
		{e.workstation, "zabkeeper status --timeout 1s -o json"},
		{h, "curl -sS localhost:8080/api/cluster"},
	} {
		e.eventually(func() string {
			out, _ := way.at.try(way.command) // status fails if there is no leader
			var answer struct{ Verdict diagnosis.Verdict }
			_ = json.NewDecoder(strings.NewReader(out)).Decode(&answer) // then the verdict is empty
			if !verdictMatches(answer.Verdict, want, effects) {
				return fmt.Sprintf("%s: %s\nwant %v, and at most %v beside it; got %s", way.at.name, way.command, want, effects, out)
			}
			return ""
		})
	}
}

// verdictMatches reports whether a verdict names the cause, and otherwise only notices and the given effects.
func verdictMatches(v diagnosis.Verdict, want cause, effects []diagnosis.Code) bool {
	found := want.code == "" && v.Level == diagnosis.OK
	for _, f := range v.Findings {
		switch {
		case f.Code == want.code && (want.server == 0 || f.Server == want.server):
			found = true
		case f.Severity != diagnosis.Notice && !slices.Contains(effects, f.Code):
			return false
		}
	}
	return found
}

// awaitHealthy waits until nothing is wrong.
func (e *entry) awaitHealthy() {
	e.Helper()
	e.awaitDiagnosis(e.servers[1], cause{})
}

// awaitLogged waits until a server's log has a code with its next step.
func (e *entry) awaitLogged(h *host, code diagnosis.Code) {
	e.Helper()
	want := fmt.Sprintf(`"code":%q,"next":%q`, code, code.Entry().Next)
	processes.Eventually(e, "the log of "+h.name+" has "+want, func() bool { return strings.Contains(h.log(), want) })
}

// find waits until a command prints a match of a pattern, and returns the pattern's group.
func (e *entry) find(h *host, command, pattern string) (found string) {
	e.Helper()
	e.eventually(func() string {
		out, _ := h.try(command) // it is repeated
		match := regexp.MustCompile(pattern).FindStringSubmatch(out)
		if match == nil {
			return fmt.Sprintf("%s: %s\nwant %s, got %s", h.name, command, pattern, out)
		}
		found = match[1]
		return ""
	})
	return found
}
