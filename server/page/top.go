package page

import (
	"context"
	"fmt"
	"net/http"

	"github.com/zabkeeper/zabkeeper/node/top"
)

// topReport answers with the report that zabkeeper top shows.
func (p *Page) topReport(w http.ResponseWriter, r *http.Request) {
	if a := p.askTop(w, r, top.Request{Op: top.OpReport, Query: top.Query{Path: r.FormValue("path"), Sort: r.FormValue("sort")}}); a != nil {
		answer(w, a.Report)
	}
}

// owner answers with the client of a session. The page asks for every ephemeral node that it shows, so a refusal is not logged.
func (p *Page) owner(w http.ResponseWriter, r *http.Request) {
	if a := p.askTop(w, r, top.Request{Op: top.OpOwner, Target: r.FormValue("session"), Quiet: true}); a != nil {
		answer(w, a.Owner)
	}
}

// askTop asks as the browser, so the server decides whether that is an operator. It needs no session. If it fails, it
// answers the browser and returns nil.
func (p *Page) askTop(w http.ResponseWriter, r *http.Request, q top.Request) *top.Answer {
	a, err := p.sendTop(r, q)
	if err != nil {
		refuse(w, err)
	}
	return a
}

func (p *Page) sendTop(r *http.Request, q top.Request) (*top.Answer, error) {
	b, err := p.opt.Admit(r)
	if err != nil {
		return nil, err
	}
	scheme, login, err := parseLogin(r.Header.Get("Authorization"))
	if err != nil {
		return nil, err
	}
	if scheme == "digest" { // SASL needs a session
		q.Login = &top.Login{Scheme: scheme, Credentials: login}
	}
	if err := q.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", errRequest, err)
	}
	nc, err := b.Connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTime+q.Timeout())
	defer cancel()
	return top.Ask(ctx, nc, q)
}
