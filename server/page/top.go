package page

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/zabkeeper/zabkeeper/node/top"
)

// tokenHeader is the HTTP header for the token from 'zabkeeper top --page-token'.
const tokenHeader = "Zabkeeper-Token"

var errNeedsToken = fmt.Errorf("%w: enter a token from 'zabkeeper top --page-token', or log in as the super user that super_digest defines",
	top.ErrNotOperator)

// serveTopReport responds with the report that 'zabkeeper top' shows.
func (p *Page) serveTopReport(w http.ResponseWriter, r *http.Request) {
	q := top.Query{Path: r.FormValue("path"), Sort: r.FormValue("sort")}
	q.OnlyUsers = q.WithDefaults().Path != "/"
	if a := p.sendTopOrRespondError(w, r, top.Request{Op: top.OpReport, Query: q}); a != nil {
		respond(w, a.Report)
	}
}

// serveSessionOwner responds with the client that owns a session. The page asks this for every ephemeral znode that it shows, so
// the server does not log a refusal.
func (p *Page) serveSessionOwner(w http.ResponseWriter, r *http.Request) {
	if a := p.sendTopOrRespondError(w, r, top.Request{Op: top.OpOwner, Target: r.FormValue("session"), Quiet: true}); a != nil {
		respond(w, a.Owner)
	}
}

// sendTopOrRespondError sends a request of 'zabkeeper top' with the browser's identity, so that the server decides whether the browser
// is an operator. It needs no session. On failure, it writes the error response and returns nil.
func (p *Page) sendTopOrRespondError(w http.ResponseWriter, r *http.Request, q top.Request) *top.Answer {
	a, err := p.sendTop(r, q)
	if errors.Is(err, top.ErrNotOperator) && r.Header.Get(tokenHeader) == "" {
		err = errNeedsToken // the server's own reason gives advice for commands, which does not help in a browser
	}
	if err != nil {
		respondError(w, err)
	}
	return a
}

// sendTop uses the browser's token. If that has expired, the browser's login may still do.
func (p *Page) sendTop(r *http.Request, q top.Request) (*top.Answer, error) {
	token := r.Header.Get(tokenHeader)
	a, err := p.sendTopWithToken(r, q, token)
	if token != "" && errors.Is(err, top.ErrNotOperator) {
		q.Quiet = true
		if a, withoutToken := p.sendTopWithToken(r, q, ""); !errors.Is(withoutToken, top.ErrNotOperator) {
			return a, withoutToken
		}
	}
	return a, err
}

func (p *Page) sendTopWithToken(r *http.Request, q top.Request, token string) (*top.Answer, error) {
	b, err := p.opt.Admit(r)
	if err != nil {
		return nil, err
	}
	scheme, login, err := parseLogin(r.Header.Get("Authorization"))
	if err != nil {
		return nil, err
	}
	q.Token = token
	// Only a digest login is passed on, because a SASL login needs a session, and this request has none.
	if scheme == "digest" && q.Token == "" {
		q.Login = &top.Login{Scheme: scheme, Credentials: login}
	}
	if err := q.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", errRequest, err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout+q.Timeout())
	defer cancel()
	if !p.beginQuestion() {
		return nil, errTooMany
	}
	defer p.endQuestion()
	nc, err := p.connectForTop(ctx, b, q.Token)
	if err != nil {
		return nil, err
	}
	return top.Send(ctx, nc, q)
}

// connectForTop returns a connection that has the browser's identity. If the browser has sent a token, it returns the
// page's own connection instead, and the server checks the token.
func (p *Page) connectForTop(ctx context.Context, b Browser, token string) (net.Conn, error) {
	if token == "" {
		return b.Connect()
	}
	return p.opt.Status(ctx, "tcp", "this server")
}
