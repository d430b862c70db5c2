package page

import (
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// browser is a Browser that is always admitted. The function opens its connection to the server.
type browser func() (net.Conn, error)

func (b browser) admit(*http.Request) (Browser, error) { return b, nil }
func (browser) Address() string                        { return "192.0.2.1" }
func (browser) Certificate() string                    { return "" }
func (b browser) Connect() (net.Conn, error)           { return b() }

func newPage(t *testing.T, write bool) *Page {
	t.Helper()
	address, stop, err := clienttest.New().Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	p := New(Options{Admit: browser(func() (net.Conn, error) { return net.Dial("tcp", address) }).admit, Write: write})
	t.Cleanup(p.Close)
	return p
}

func (p *Page) ask(t *testing.T, method, url, authorization, body string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w
}

func TestRequests(t *testing.T) {
	p := newPage(t, true)
	bob := "digest " + base64.StdEncoding.EncodeToString([]byte("bob:pw"))
	for _, test := range []struct {
		method, url, authorization, body string
		status                           int
		want                             string
	}{
		{"GET", "/", "", "", 200, "<title>zabkeeper</title>"},
		{"GET", "/page.js", "", "", 200, "import"},
		{"GET", "/api/settings", "", "", 200, `"write":true`},
		{"PUT", "/api/node?path=/a&create", bob, "one", 200, "null"},
		{"PUT", "/api/node?path=/a&create", "", "one", 409, "node already exists"},
		{"GET", "/api/node?path=/a", "", "", 200, `"data":"b25l"`},
		{"PUT", "/api/node?path=/a&version=0", "", "two", 200, "null"},
		{"PUT", "/api/node?path=/a&version=0", "", "three", 409, "version does not match"},
		{"PUT", "/api/node?path=/a", "", "three", 400, "version"},
		{"PUT", "/api/node?path=/a&version=1", "", strings.Repeat("x", dataMax+1), 413, "larger"},
		{"POST", "/api/node?path=/b&create", "", "a form of another site", 405, ""},
		{"GET", "/api/children?path=/&prefix=a", "", "", 200, `"name":"a"`},
		{"GET", "/api/subtree?path=/a", "", "", 200, `{"path":"/","text":"two"}`},
		{"PUT", "/api/subtree?path=/a", "", `{"path":"/","text":"2"}{"path":"/b","text":"new"}`, 200, `"path":"/a/b","create":true`},
		{"PUT", "/api/subtree?path=/a", "", "\ufeff{\"path\":\"/\",\"text\":\"2\"}\r\n", 200, `"path":"/a"`},
		{"PUT", "/api/subtree?path=/a", "", "{\"path\":\"/\",\"text\":\"\xfc\"}", 400, "UTF-8"},
		{"PUT", "/api/subtree?path=/a&apply=other", "", `{"path":"/","text":"2"}`, 409, "import again"},
		{"PUT", "/api/subtree?path=/a", "", `{"nonesuch":1}`, 400, "line 1 of the input"},
		{"PUT", "/api/acl?path=/a&version=0", "", `["world:anyone:cdrwa","ip:10.0.0.1:r"]`, 200, "null"},
		{"GET", "/api/node?path=/a", "", "", 200, `"acl":["world:anyone:cdrwa","ip:10.0.0.1:r"]`},
		{"PUT", "/api/acl?path=/a&version=0", "", `["world:anyone:r"]`, 409, "version does not match"},
		{"PUT", "/api/acl?path=/a", "", `["world:anyone:r"]`, 400, "version"},
		{"PUT", "/api/acl?path=/a&version=1", "", `[]`, 400, "at least one entry"},
		{"PUT", "/api/acl?path=/a&version=1", "", `["world:anyone:x"]`, 400, "unknown permission"},
		{"POST", "/api/acl?path=/a&version=1", "", `["world:anyone:r"]`, 405, ""},
		{"GET", "/api/deletion?path=/a", "", "", 200, `"znodes":1,`},
		{"GET", "/api/deletion?path=/", "", "", 400, "root"},
		{"DELETE", "/api/subtree?path=/a", "", "", 409, "nothing was deleted"},
		{"GET", "/api/node?path=/nonesuch", "", "", 404, "node does not exist"},
		{"GET", "/api/node?path=no/path", "", "", 400, ""},
		{"DELETE", "/api/node?path=/a&version=1", "", "", 200, "null"},
		{"GET", "/api/node?path=/", "digest nonsense", "", 401, "log in"},
		{"GET", "/api/node?path=/", "x509 " + strings.Fields(bob)[1], "", 401, "log in"},
		{"GET", "/admin.go", "", "", 404, ""},
	} {
		w := p.ask(t, test.method, test.url, test.authorization, test.body)
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.want) {
			t.Errorf("%s %s: status %d, want %d with %q: %.200s", test.method, test.url, w.Code, test.status, test.want, w.Body)
		}
		if !strings.Contains(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: no policy", test.url)
		}
	}
}

func TestPageIsReadOnlyByDefault(t *testing.T) {
	p := newPage(t, false)
	for _, route := range []string{"PUT node", "DELETE node", "PUT subtree", "DELETE subtree", "GET deletion", "GET default-acl", "PUT acl"} {
		method, name, _ := strings.Cut(route, " ")
		if w := p.ask(t, method, "/api/"+name+"?path=/a&create&version=0", "", ""); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "admin.write") {
			t.Errorf("%s: %d %s", route, w.Code, w.Body)
		}
	}
}

// TestSessionsAreShared: requests of one browser and login share a session, and the number of sessions is
// limited.
func TestSessionsAreShared(t *testing.T) {
	p := newPage(t, false)
	for range 3 {
		p.ask(t, "GET", "/api/node?path=/", "", "")
	}
	if n := len(p.clients.open); n != 1 {
		t.Errorf("%d sessions for one browser", n)
	}
	for i := range sessionsPerHostMax + 2 {
		if w := p.ask(t, "GET", "/api/node?path=/", fmt.Sprint("digest anna:guess", i), ""); w.Code != http.StatusOK {
			t.Errorf("login %d of one address: %d %s", i+2, w.Code, w.Body)
		}
	}
	require.Len(t, p.clients.open, sessionsPerHostMax)
}

// TestLimitsOfSessions: at a limit, the longest idle session ends, but never one that is in use.
func TestLimitsOfSessions(t *testing.T) {
	for name, limit := range map[string]int{"one address": sessionsPerHostMax, "many addresses": clientsMax} {
		c := sessionPool{open: map[string]*entry{}}
		for i := range limit {
			e := &entry{host: "own", requests: 1, lastUsed: time.Unix(int64(i), 0), ready: make(chan struct{}), idle: time.NewTimer(time.Hour)}
			close(e.ready)
			if limit == clientsMax {
				e.host = fmt.Sprint(i)
			}
			c.open[fmt.Sprint(i)] = e
		}
		require.False(t, c.evictForNewSession("own"), name)
		c.open["3"].requests, c.open["5"].requests = 0, 0
		require.True(t, c.evictForNewSession("own"), name)
		require.NotContains(t, c.open, "3", name)
		require.Len(t, c.open, limit-1, name)
	}
}

// TestSessionsEndWhenIdle: otherwise a hundred browsers would use up the page for ever.
func TestSessionsEndWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		p := New(Options{Admit: browser(func() (net.Conn, error) { return server.Dial(t.Context(), "", "") }).admit})
		for range 3 { // a browser in use keeps its session
			p.ask(t, "GET", "/api/node?path=/", "", "")
			if time.Sleep(idleTimeout - time.Second); server.Sessions() != 1 {
				t.Errorf("a browser has %d sessions", server.Sessions())
			}
		}
		time.Sleep(2 * time.Second)
		synctest.Wait() // for the timer that ends the session
		if server.Sessions() != 0 || len(p.clients.open) != 0 {
			t.Errorf("a browser has %d sessions after a minute without requests", server.Sessions())
		}
		p.Close()
		server.Close()
	})
}
