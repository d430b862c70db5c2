package page

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// searchMax is how many znodes a search looks at.
const searchMax = 100_000

var errSearchLimit = errors.New("the search has reached a limit")

// search looks for the znodes whose names contain a text, level by level.
type search struct {
	// Matches are the znodes that were found. The Name of each is its path relative to the start of the search.
	Matches []child `json:"matches"`
	Visited int     `json:"visited"`
	// Stopped is set if the search has reached one of its limits.
	Stopped bool `json:"stopped"`
	// Unreadable names the znodes below which the client may not look; it is empty if there are none.
	Unreadable string `json:"unreadable,omitempty"`

	start    string
	text     string // in lower case
	deadline time.Time
	denied   wording.Paths
}

// searchNames searches a subtree, without regard to case. The result also lists the znodes that the client may not
// read.
func searchNames(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	s := &search{Matches: []child{}, start: path.Clean(r.FormValue("path")), text: strings.ToLower(r.FormValue("name"))}
	deadline, _ := ctx.Deadline() // every action has one
	s.deadline = time.Now().Add(time.Until(deadline) / 2)
	err := c.Walk(ctx, s.start, searchMax, s.visit)
	s.Stopped = errors.Is(err, errSearchLimit) || errors.Is(err, client.ErrLimitExceeded)
	if err != nil && !s.Stopped {
		return nil, err
	}
	if s.denied.Len() > 0 {
		s.Unreadable = s.denied.String()
	}
	return s, nil
}

func (s *search) visit(znode string, stat *client.Stat, refusal error) error {
	if znode == s.start {
		return refusal
	}
	if s.Visited == searchMax || len(s.Matches) == pageLength || time.Now().After(s.deadline) {
		return errSearchLimit
	}
	s.Visited++
	if refusal != nil || stat == nil {
		s.denied.Add(znode)
	}
	if !strings.Contains(strings.ToLower(path.Base(znode)), s.text) {
		return nil
	}
	match := child{Name: strings.TrimPrefix(znode[len(s.start):], "/")}
	if stat != nil {
		match.Stat = new(statForJSON(stat))
	}
	s.Matches = append(s.Matches, match)
	return nil
}
