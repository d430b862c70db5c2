package page

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// A row of the list of sessions shows a few paths, which it chooses from more, because the visitor may not see all.
const (
	pathsPerRow      = 3
	candidatesPerRow = 100
)

// visitor is what a browser may see of sessions.
type visitor struct {
	session uint64 // the browser's own
	isAdmin bool
	sees    func(path string) bool
}

// session is what the page shows of a session.
type session struct {
	ID         string           `json:"id"`
	Own        bool             `json:"own,omitempty"` // it is the visitor's
	Server     uint32           `json:"server"`
	Connected  bool             `json:"connected"` // to this server
	Address    string           `json:"address,omitempty"`
	Identities []string         `json:"identities,omitempty"`
	TimeoutMs  int32            `json:"timeout_ms"`
	Since      int64            `json:"since,omitempty"`
	Requests   uint64           `json:"requests"`
	Ephemerals pageOf[top.Path] `json:"ephemerals"`
	Watches    pageOf[top.Path] `json:"watches"`
}

// pageOf is one page of a list.
type pageOf[T any] struct {
	Items      []T `json:"items"`
	Skipped    int `json:"skipped"`
	PageLength int `json:"page_length"`
	Count      int `json:"count"` // of the items on all pages
	Total      int `json:"total"` // also counts those that the visitor may not see
}

// paginate returns the page that begins at 'skip', or the last one if the list has become too short for that.
func paginate[T any](all []T, skip string, length, total int) pageOf[T] {
	from, _ := strconv.Atoi(skip) // 0 after an error
	from = max(min(from, (len(all)-1)/length*length), 0)
	items := append([]T{}, all[from:min(from+length, len(all))]...)
	return pageOf[T]{Items: items, Skipped: from, PageLength: length, Count: len(all), Total: total}
}

// withSessionVisibility responds with what a function returns for the browser's rights.
func (p *Page) withSessionVisibility(do func(*visitor, *http.Request) (any, error)) http.HandlerFunc {
	return p.asUser(func(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
		// Without a leader, this server's sessions are out of date. A visitor whom the tree refuses only sees no paths.
		if _, _, err := c.Exists(ctx, "/"); err != nil && !errors.Is(err, client.ErrNoAuth) && !errors.Is(err, client.ErrAuthRequired) {
			return nil, err
		}
		v := &visitor{session: uint64(c.SessionID()), sees: func(string) bool { return true }}
		_, err := p.sendTop(r, top.Request{Op: top.OpCheck, Quiet: true})
		if err != nil && !errors.Is(err, top.ErrNotOperator) {
			return nil, err
		}
		if v.isAdmin = err == nil; !v.isAdmin {
			v.sees = p.opt.Sessions.VisibleTo(v.session)
		}
		return do(v, r)
	})
}

// describe returns a session without its paths.
func (v *visitor) describe(s *top.Session) session {
	d := session{
		ID:        top.Target{Session: s.ID}.String(),
		Own:       s.ID == v.session,
		Server:    s.Server,
		Connected: s.Connection != 0,
		TimeoutMs: s.TimeoutMs,
		Since:     s.SinceMs,
		Requests:  s.Requests,
	}
	if d.Connected || v.isAdmin {
		d.Address = s.Address
	}
	if v.isAdmin {
		d.Identities = s.Identities
	}
	return d
}

func (v *visitor) visible(paths []top.Path) []top.Path {
	return slices.DeleteFunc(paths, func(p top.Path) bool { return !v.sees(p.Path) })
}

// searchFilter returns a test for the sessions that a search for a text lists. Anyone can read a session's ID in the stat of
// its znodes, so a whole ID finds it at any server.
func (v *visitor) searchFilter(text string) func(*top.Session) bool {
	id, _ := parseSession(text) // 0 after an error, which matches no session
	return func(s *top.Session) bool {
		if s.ID == id {
			return true
		}
		if s.Connection == 0 && (!v.isAdmin || text == "") {
			return false
		}
		d := v.describe(s)
		return slices.ContainsFunc(append([]string{d.ID, d.Address}, d.Identities...), func(name string) bool { return strings.Contains(name, text) })
	}
}

// parseSession is top.ParseSession, but does not take a decimal number with a leading zero for an octal one.
func parseSession(text string) (uint64, error) {
	if id, err := strconv.ParseUint(text, 10, 64); err == nil && id != 0 {
		return id, nil
	}
	return top.ParseSession(text)
}

// listSessions returns a page of this server's sessions, or of those that a search finds.
func (p *Page) listSessions(v *visitor, r *http.Request) (any, error) {
	var found []*top.Session
	all, here := p.opt.Sessions.Sessions(), 0
	text := strings.TrimSpace(r.FormValue("find"))
	if wanted, err := netip.ParseAddrPort(text); err == nil && v.isAdmin {
		if err := p.addPorts(r, all, wanted.Addr().String()); err != nil {
			return nil, err
		}
	}
	finds := v.searchFilter(text)
	for i := range all {
		if all[i].Connection != 0 {
			here++
		}
		if finds(&all[i]) {
			found = append(found, &all[i])
		}
	}
	slices.SortFunc(found, func(a, b *top.Session) int { return cmp.Compare(a.ID, b.ID) })
	page := paginate(found, r.FormValue("sessions"), pageLength, len(found))
	rows := pageOf[session]{Items: []session{}, Skipped: page.Skipped, PageLength: page.PageLength, Count: page.Count, Total: page.Total}
	for _, s := range page.Items {
		row := v.describe(s)
		ephemerals, watches := p.opt.Sessions.Paths(s, candidatesPerRow)
		row.Ephemerals = paginate(v.visible(ephemerals), "", pathsPerRow, s.Ephemerals)
		row.Watches = paginate(v.visible(watches), "", pathsPerRow, s.Watches)
		rows.Items = append(rows.Items, row)
	}
	return map[string]any{"sessions": rows, "here": here, "admin": v.isAdmin}, nil
}

// addPorts asks the other servers for the ports of their clients at a host. This server knows only the host.
func (p *Page) addPorts(r *http.Request, all []top.Session, host string) error {
	elsewhere := map[uint64]*top.Session{}
	for i := range all {
		if s := &all[i]; s.Connection == 0 && (s.Address == host || s.Address == "") {
			elsewhere[s.ID] = s
		}
	}
	for ids := range slices.Chunk(slices.Collect(maps.Keys(elsewhere)), top.SessionsMax) {
		a, err := p.sendTop(r, top.Request{Op: top.OpAddresses, Sessions: ids})
		if err != nil {
			return err
		}
		for _, id := range ids {
			elsewhere[id].Address = cmp.Or(a.Addresses[id], elsewhere[id].Address)
		}
	}
	return nil
}

// sessionCard is one session, at whichever server its client is.
type sessionCard struct {
	session
	ThisServer uint32     `json:"this_server"`
	Owner      *top.Owner `json:"owner,omitempty"` // what the client's server says; only for an admin
}

// readSession returns a sessionCard with a page of each list.
func (p *Page) readSession(v *visitor, r *http.Request) (any, error) {
	id, err := parseSession(r.FormValue("id"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRequest, err)
	}
	card := sessionCard{ThisServer: p.opt.Sessions.ServerID()}
	if v.isAdmin {
		a, err := p.sendTop(r, top.Request{Op: top.OpOwner, Target: top.Target{Session: id}.String()})
		if err != nil {
			return nil, err
		}
		card.Owner = a.Owner
	}
	var s top.Session
	all := p.opt.Sessions.Sessions()
	switch i := slices.IndexFunc(all, func(s top.Session) bool { return s.ID == id }); {
	case i >= 0:
		s = all[i]
	case card.Owner != nil: // a local session of another server
		s = top.Session{ID: id, Server: card.Owner.Server, TimeoutMs: card.Owner.TimeoutMs}
	default:
		return nil, top.NewRefusedError(fmt.Sprintf("there is no session %#x; it may have ended, or be local to another server", id), top.ErrNotFound)
	}
	card.session = v.describe(&s)
	ephemerals, watches := p.opt.Sessions.Paths(&s, math.MaxInt)
	ephemeralCount, watchCount := len(ephemerals), len(watches)
	card.Ephemerals = paginate(v.visible(ephemerals), r.FormValue("ephemerals"), pageLength, ephemeralCount)
	card.Watches = paginate(v.visible(watches), r.FormValue("watches"), pageLength, watchCount)
	return card, nil
}
