package accesscontrol_test

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// The outsider has a subtree of its own. Of its parents, teamRoot exists, and idleParent does not.
const idleParent = teamRoot + "/idle"

var (
	refusalCounter = regexp.MustCompile(`(?m)^\w*access_(trial_)?refused_total.*$`)
	refusalText    = regexp.MustCompile(`access rules|Auth info is missing|Not authorized|permission denied`)
)

// comparison is a server with rules in force, and one with the same rules on trial.
type comparison struct {
	enforced, trial *team
	refusals        int
}

func compareTrial(t *testing.T) {
	hash := sha1.Sum([]byte("eve:pw"))
	ownRule := fmt.Sprintf("[%q]\nwrite = [\"digest:eve:%s\"]\n", idleParent+"/eve", base64.StdEncoding.EncodeToString(hash[:]))
	const onTrial = "trial = true\n"
	c := comparison{enforced: startTeam(t, teamRule+ownRule), trial: startTeam(t, teamRule+onTrial+ownRule+onTrial)}
	c.compareWords()
	c.compareRoutes()
	c.compareOperations()
	require.Greater(t, c.refusals, 50)
}

// compare does the same at both servers. attempt reports whether the client was refused, by the rules or otherwise.
func (c *comparison) compare(what string, attempt func(*team) (refused bool)) {
	refused, reported := c.enforced.observe(attempt)
	refusedAnyway, reportedByTrial := c.trial.observe(attempt)
	if reported != reportedByTrial || refused && !refusedAnyway && !reported {
		c.trial.Errorf("%s: refused %t, reported %t, but by the trial %t", what, refused, reported, reportedByTrial)
	}
	if reported {
		c.refusals++
	}
}

func (a *team) observe(attempt func(*team) bool) (refused, reported bool) {
	counters := func() string {
		return strings.Join(refusalCounter.FindAllString(a.request("GET", a.metrics+"/metrics", ""), -1), "\n")
	}
	before := counters()
	refused = attempt(a)
	return refused, counters() != before
}

func (c *comparison) compareWords() {
	for _, question := range questions() {
		c.compare(question, func(a *team) bool { return refusalText.MatchString(a.server.Word(question)) })
	}
}

func (c *comparison) compareRoutes() {
	for _, route := range c.enforced.routes() {
		path, isAdmin := strings.CutPrefix(route[1], c.enforced.admin)
		if !isAdmin {
			continue
		}
		for _, login := range []string{"", "digest eve:pw"} {
			c.compare(route[0]+" "+path+" "+login, func(a *team) bool {
				return refusalText.MatchString(a.request(route[0], a.admin+path+"?streaming=true&version=-1&text=c0nf&path="+teamNode, login))
			})
			if route[0] != "GET" && strings.HasPrefix(path, "/api/") {
				c.trial.fill()
			}
		}
	}
}

func (c *comparison) compareOperations() {
	operations := allOperations()
	for _, op := range operations {
		if op.Class() == wire.ClassUnknown {
			continue
		}
		for _, path := range []string{teamNode, teamRoot, idleParent, "/teams"} {
			c.compare(op.String()+" "+path, func(a *team) bool { return a.refuses(op, requests(op, operations, path)) })
			if op.Class() == wire.ClassWrite {
				c.trial.fill()
			}
		}
	}
}

// refuses sends the outsider's requests until one is refused.
func (a *team) refuses(op wire.OpCode, bodies [][]byte) bool {
	c := a.dial("eve:pw")
	defer func() { c.Close() }()
	for _, body := range bodies {
		code, _ := c.ask(op, body)
		if code == wire.ErrNoAuth {
			return true
		}
		if code == wire.ErrConnectionLoss {
			c.Close()
			c = a.dial("eve:pw")
		}
	}
	return false
}
