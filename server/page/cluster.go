package page

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/wire"
)

// server is what the page shows of a server.
type server struct {
	wire.ServerStatus        // Mode can also be "down" or "unknown"
	Address           string `json:"address"`
	Self              bool   `json:"self"` // this is the server that serves the page

	Role      role.Role          `json:"role"` // as status shows it
	Release   string             `json:"release,omitempty"`
	Connected *int               `json:"connections,omitempty"` // nil if the server has not answered
	Znodes    int                `json:"znodes,omitempty"`
	Figures   *diagnosis.Figures `json:"figures,omitempty"`
}

var errSilent = errors.New("it has not answered a question about itself in time, so it may be frozen or overloaded")

// serveClusterStatus responds with the state of each member, and the same verdict as 'zabkeeper status'. It uses that command's
// timeout, so that both report the same servers as down.
func (p *Page) serveClusterStatus(w http.ResponseWriter, r *http.Request) {
	if !p.beginQuestion() {
		respondError(w, errTooMany)
		return
	}
	defer p.endQuestion()
	own := remote.Asker{Dial: p.opt.Status, Timeout: remote.AskTime}.Server(r.Context(), "")
	if own.Self == nil { // without this server's reply, the members are unknown
		respondError(w, errSilent)
		return
	}
	others := remote.Asker{Dial: p.opt.Others, TLS: p.opt.Others != nil, Timeout: remote.AskTime}
	all := others.WithOthers(r.Context(), []diagnosis.Server{own})
	slices.SortStableFunc(all, func(a, b diagnosis.Server) int { return cmp.Compare(a.ID, b.ID) })
	var servers []server
	for i := range all {
		s := describeServer(&all[i])
		s.Self = s.Number == own.ID
		s.Voter = s.Voter || len(all) == 1
		servers = append(servers, s)
	}
	answer := map[string]any{"servers": servers, "verdict": redactZnodePaths(diagnosis.Diagnose(all))}
	if leader := diagnosis.UnreachedLeader(all); leader != nil {
		answer["unreached_leader"] = leader.ID
	}
	respond(w, answer)
}

// redactZnodePaths removes the names of znodes from a verdict. The other servers reveal those names because they trust
// this server, but anyone may see the page's view of the cluster.
func redactZnodePaths(v diagnosis.Verdict) diagnosis.Verdict {
	for i := range v.Findings {
		if f := &v.Findings[i]; f.Code == diagnosis.LargeZnode {
			f.Evidence = "a request or a reply was near its limit, or above it; the server's log names the znode"
		}
	}
	v.Findings = slices.Compact(v.Findings)
	return v
}

func describeServer(d *diagnosis.Server) server {
	s := server{Address: d.Address, Role: d.Role, Release: d.Release(), Znodes: d.Znodes,
		Mode:  string(d.Role),
		Zxid:  d.Zxid,
		Epoch: uint32(d.Epoch())}
	if d.Self != nil {
		s.ServerStatus = d.Self.ServerStatus
		s.Figures = d.Self.Figures
	}
	s.Number = d.ID
	if d.Member != nil {
		s.Voter = !d.Member.Observer
	}
	if s.Figures != nil && s.Figures.Clients != nil {
		s.Connected = s.Figures.Clients
	} else if d.Answered() {
		s.Connected = new(max(d.Connections-1, 0)) // not counting the connection of this request
	}
	s.Why = cmp.Or(d.Unreached, s.Why)
	if d.OutOfReach {
		s.Why = "its address for clients is only valid on its own machine"
	}
	return s
}
