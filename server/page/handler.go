package page

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/top"
)

//go:embed page
var files embed.FS

// Options are the settings of a Page.
type Options struct {
	// Admit returns the browser that has sent a request, or an error if that browser may not see the tree.
	Admit func(*http.Request) (Browser, error)
	// Status opens a connection on which the page asks this server about the cluster. The server trusts it as an operator.
	Status client.Dialer
	// Others opens connections to the client ports of the other servers; nil means client.DefaultDialer.
	Others client.Dialer
	// Sessions has the sessions, which the page filters by what a browser may see.
	Sessions top.Sessions
	// Serves reports whether this server serves clients; nil if that is unknown.
	Serves func() bool
	Write  bool // allow changes of nodes
	// FrameBytesMax is the longest request that this server accepts; 0 means the default.
	FrameBytesMax int
}

// Browser is a client of this server that uses HTTP.
type Browser interface {
	Address() string
	Certificate() string // empty if the browser has presented none
	Connect() (net.Conn, error)
}

// Page serves the web page. Create it with New.
type Page struct {
	opt       Options
	mux       *http.ServeMux
	clients   sessionPool
	questions chan struct{} // has an element for each one; see questionsMax
	// exporting has an element while an export is being read or sent.
	exporting chan struct{}
	// actionTimeout is how long an action may take. Tests lengthen it.
	actionTimeout time.Duration
}

// New returns a page.
func New(o Options) *Page {
	p := &Page{
		opt:           o,
		mux:           http.NewServeMux(),
		clients:       sessionPool{open: map[string]*entry{}},
		questions:     make(chan struct{}, questionsMax),
		exporting:     make(chan struct{}, 1),
		actionTimeout: requestTimeout,
	}
	static, err := fs.Sub(files, "page")
	if err != nil { // cannot happen: the directory is embedded
		static = files
	}
	p.mux.Handle("GET /", http.FileServerFS(static))
	p.mux.HandleFunc("GET /api/settings", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, map[string]any{"write": o.Write})
	})
	p.mux.HandleFunc("GET /api/cluster", p.serveClusterStatus)
	p.mux.HandleFunc("GET /api/top", p.serveTopReport)
	p.mux.HandleFunc("GET /api/owner", p.serveSessionOwner)
	p.mux.HandleFunc("GET /api/sessions", p.withSessionVisibility(p.listSessions))
	p.mux.HandleFunc("GET /api/session", p.withSessionVisibility(p.readSession))
	p.mux.HandleFunc("GET /api/node", p.asUser(readNode))
	p.mux.HandleFunc("GET /api/children", p.asUser(listChildren))
	p.mux.HandleFunc("GET /api/stat", p.asUser(readStat))
	p.mux.HandleFunc("GET /api/acl", p.asUser(readACL))
	p.mux.HandleFunc("GET /api/search", p.asUser(searchNames))
	p.mux.HandleFunc("GET /api/subtree", p.oneExportAtATime(p.asUserWithCLIHint("export", p.exportSubtree)))
	p.mux.HandleFunc("GET /api/deletion", p.asUserWithCLIHint("deleteall", p.ifWritable(describeDeletion)))
	p.mux.HandleFunc("GET /api/default-acl", p.asUser(p.ifWritable(describeDefaultACL)))
	// Forms on other sites can send POST requests, but not PUT or DELETE.
	p.mux.HandleFunc("PUT /api/node", p.asUser(p.ifWritable(createOrSetNode)))
	p.mux.HandleFunc("DELETE /api/node", p.asUser(p.ifWritable(deleteNode)))
	p.mux.HandleFunc("PUT /api/subtree", p.asUserWithCLIHint("import", p.ifWritable(previewOrApplyImport)))
	p.mux.HandleFunc("DELETE /api/subtree", p.asUserWithCLIHint("deleteall", p.ifWritable(deleteSubtree)))
	p.mux.HandleFunc("PUT /api/acl", p.asUser(p.ifWritable(writeACL)))
	return p
}

// Close closes the browsers' sessions. A later request logs in again.
func (p *Page) Close() { p.clients.close() }

// policy allows the page to load only its own files, and forbids other sites to embed it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache")
	if strings.HasPrefix(r.URL.Path, "/api/") {
		h.Set("Cache-Control", "no-store") // the answer may be protected, and must not outlast the login on a disk
	}
	p.mux.ServeHTTP(w, r)
}

// action handles an HTTP request with the browser's client session, and returns the body of the response.
type action func(ctx context.Context, c *client.Client, r *http.Request) (any, error)

// asUser runs an action as the user who logged in.
func (p *Page) asUser(do action) http.HandlerFunc { return p.actionHandler(do, errSlow) }

// asUserWithCLIHint is asUser for an action on a subtree, which a command can do without a time limit.
func (p *Page) asUserWithCLIHint(command string, do action) http.HandlerFunc {
	return p.actionHandler(do, fmt.Errorf("%w; for a large subtree, use 'zabkeeper %s'", errSlow, command))
}

// actionHandler responds with an action's result, or with tooSlow if the time runs out on a working server.
func (p *Page) actionHandler(do action, tooSlow error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), p.actionTimeout)
		defer cancel()
		b, err := p.opt.Admit(r)
		if err != nil {
			respondError(w, err)
			return
		}
		var result any
		hasSession := false
		err = p.clients.withSession(ctx, b, r.Header.Get("Authorization"), func(c *client.Client) (err error) {
			hasSession = true
			result, err = do(ctx, c, r)
			if errors.Is(err, context.DeadlineExceeded) && syncSucceeds(r.Context(), c) {
				return tooSlow
			}
			return err
		})
		if !hasSession && isOutage(err) && p.opt.Serves != nil && p.opt.Serves() {
			err = errNoSession
		}
		if r.Method != http.MethodGet && isOutage(err) { // after a write was sent, the error is errUnknownOutcome
			err = errNotSent
		}
		if err != nil {
			respondError(w, err)
			return
		}
		respond(w, result)
	}
}

// RequireAdmission passes a request on to the next handler only if Options.Admit accepts it. If logIn is set, the browser
// must also be able to open a session and make requests with its login.
func (p *Page) RequireAdmission(logIn bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := p.opt.Admit(r)
		if err == nil && logIn {
			err = p.clients.verifyLogin(r.Context(), b, r.Header.Get("Authorization"))
		}
		if err != nil {
			respondError(w, err)
			return
		}
		next.ServeHTTP(w, withPlainLogin(r))
	})
}

// withPlainLogin returns a request whose login is not in base64, as the admin commands need it.
func withPlainLogin(r *http.Request) *http.Request {
	scheme, login, err := parseLogin(r.Header.Get("Authorization"))
	if err != nil || scheme == "" {
		return r
	}
	plain := r.Clone(r.Context())
	plain.Header.Set("Authorization", scheme+" "+login)
	return plain
}

var errReadOnly = errors.New("this page is read-only; set admin.write = true to change nodes here")

// ifWritable wraps an action that changes znodes, so that it is refused unless Options.Write is set.
func (p *Page) ifWritable(do action) action {
	return func(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
		if !p.opt.Write {
			return nil, errReadOnly
		}
		return do(ctx, c, r)
	}
}

func respond(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v)
}
