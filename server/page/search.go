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

const (
	searchMax        = 100_000 // znodes that a search looks at
	searchPageLength = 2000
)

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
	pending  []string // znodes whose children are still to be visited, relative to the field 'start'
	denied   wording.Paths
}

// searchNames searches a subtree, without regard to case. The result also lists the znodes that the client may not
// read.
func searchNames(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	s := &search{Matches: []child{}, start: r.FormValue("path"), text: strings.ToLower(r.FormValue("name"))}
	deadline, _ := ctx.Deadline() // every action has one
	s.deadline = time.Now().Add(time.Until(deadline) / 2)
	if err := s.visit(ctx, c, ""); err != nil {
		return nil, err
	}
	for len(s.pending) > 0 && !s.Stopped {
		dir := s.pending[0]
		s.pending = s.pending[1:]
		err := s.visit(ctx, c, dir)
		if errors.Is(err, client.ErrNoAuth) {
			s.denied.Add(path.Join(s.start, dir))
		}
		if err != nil && !isOutOfReach(err) {
			return nil, err
		}
	}
	if s.denied.Len() > 0 {
		s.Unreadable = s.denied.String()
	}
	return s, nil
}

// visit looks at the children of one znode.
func (s *search) visit(ctx context.Context, c *client.Client, dir string) error {
	o := client.PageOptions{Limit: searchPageLength, Stats: true}
	for {
		page, err := c.ListPage(ctx, path.Join(s.start, dir), o)
		if err != nil {
			return err
		}
		for _, entry := range page.Children {
			if s.Visited == searchMax || len(s.Matches) == pageLength || time.Now().After(s.deadline) {
				s.Stopped = true
				return nil
			}
			s.addChild(dir, entry)
			o.After = entry.Name
		}
		if !page.More {
			return nil
		}
	}
}

func (s *search) addChild(dir string, entry client.Child) {
	s.Visited++
	name := entry.Name
	entry.Name = path.Join(dir, name)
	if strings.Contains(strings.ToLower(name), s.text) {
		s.Matches = append(s.Matches, childOf(entry))
	}
	if !entry.HasStat {
		s.denied.Add(path.Join(s.start, entry.Name))
	}
	if entry.Stat.NumChildren > 0 {
		s.pending = append(s.pending, entry.Name)
	}
}
