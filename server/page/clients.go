package page

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

const (
	requestTimeout     = 5 * time.Second
	idleTimeout        = time.Minute // a browser's session ends after this long without requests
	clientsMax         = 100
	sessionsPerHostMax = 10 // sessions per address
	// questionsMax limits the connections without a session, for the cluster's state and for Top. The server's limits on
	// connections do not count those of the page.
	questionsMax = 64
)

var (
	errLogin     = errors.New("log in with digest or sasl, a user and a password")
	errTooMany   = errors.New("the page has used up its own connections, because too many browsers are waiting for it; try again")
	errNoSession = errors.New("this server serves clients, but has not given the page a session, for example because it is short of memory " +
		"or throttles new connections; its log names the cause")
)

// beginQuestion reports whether the page may open a connection without a session. If so, call endQuestion afterwards.
func (p *Page) beginQuestion() bool {
	select {
	case p.questions <- struct{}{}:
		return true
	default:
		return false
	}
}

func (p *Page) endQuestion() { <-p.questions }

// sessionPool holds the sessions of browsers by address, certificate and login.
type sessionPool struct {
	mu   sync.Mutex
	open map[string]*entry
}

// entry is a session, possibly still connecting.
type entry struct {
	ready  chan struct{} // closed when client and err are set
	client *client.Client
	err    error
	idle   *time.Timer

	host     string
	requests int       // that are using the session now
	lastUsed time.Time // when the last one ended
}

// withSession calls do with the client of a browser. The argument 'authorization' is the HTTP header: either
// empty, or "SCHEME BASE64", where BASE64 encodes user:password.
func (c *sessionPool) withSession(ctx context.Context, b Browser, authorization string, do func(*client.Client) error) error {
	key := fmt.Sprintf("%s %x %s", b.Address(), sha256.Sum256([]byte(b.Certificate())), authorization)
	e, err := c.acquire(key, b, authorization)
	if err != nil {
		return err
	}
	defer c.release(e)
	select {
	case <-e.ready:
	case <-ctx.Done():
		return ctx.Err()
	}
	if e.err != nil {
		return e.err
	}
	return do(e.client)
}

func (c *sessionPool) acquire(key string, b Browser, authorization string) (*entry, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.open[key]; e != nil && e.hasFailed() {
		c.remove(key)
	}
	e := c.open[key]
	if e == nil {
		if !c.evictForNewSession(b.Address()) {
			return nil, errTooMany
		}
		e = &entry{ready: make(chan struct{}), host: b.Address()}
		e.idle = time.AfterFunc(idleTimeout, func() { c.drop(key, e) })
		c.open[key] = e
		go func() {
			e.client, e.err = openBrowserSession(b, authorization)
			close(e.ready)
		}()
	}
	e.requests++
	e.idle.Reset(idleTimeout)
	return e, nil
}

func (c *sessionPool) release(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.requests--
	e.lastUsed = time.Now()
}

// evictForNewSession reports whether an address can open another session. At a limit, it closes the longest
// idle one, whose browser gets a new one with its next request. Refusing instead would lock out all
// users of a tunnel after a few wrong passwords. The caller must hold c.mu.
func (c *sessionPool) evictForNewSession(host string) bool {
	keys := slices.Collect(maps.Keys(c.open))
	ofHost := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return c.open[key].host != host })
	if len(ofHost) >= sessionsPerHostMax {
		keys = ofHost
	} else if len(keys) < clientsMax {
		return true
	}
	idle := slices.DeleteFunc(keys, func(key string) bool { return c.open[key].requests > 0 })
	if len(idle) == 0 {
		return false
	}
	c.remove(slices.MinFunc(idle, func(a, b string) int { return c.open[a].lastUsed.Compare(c.open[b].lastUsed) }))
	return true
}

// verifyLogin returns an error unless the server answers a browser's requests.
func (c *sessionPool) verifyLogin(ctx context.Context, b Browser, authorization string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := c.withSession(ctx, b, authorization, func(session *client.Client) error {
		_, _, err := session.Exists(ctx, "/")
		return err
	})
	if errors.Is(err, client.ErrNoAuth) { // the session works; only the root's ACL denies the read
		return nil
	}
	return err
}

// hasFailed reports whether the session could not be opened, or has ended.
func (e *entry) hasFailed() bool {
	return isClosed(e.ready) && (e.err != nil || isClosed(e.client.Done()))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func openBrowserSession(b Browser, authorization string) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	dial := func(context.Context, string, string) (net.Conn, error) { return b.Connect() }
	o := client.Options{Servers: []string{"this server"}, Dialer: dial, RetryReads: true, OnState: func(client.StateChange) {}}
	scheme, login, err := parseLogin(authorization)
	if err != nil {
		return nil, err
	}
	if scheme == "sasl" {
		user, password, _ := strings.Cut(login, ":")
		o.SASL = &client.SASL{User: user, Password: password}
	}
	session, err := client.Dial(ctx, o)
	if err == nil && scheme == "digest" {
		if err = session.AddAuth(ctx, scheme, []byte(login)); err != nil {
			_ = session.Close(ctx) // the error of AddAuth is more useful
			return nil, err
		}
	}
	return session, err
}

// parseLogin returns the scheme and user:password of an Authorization header; "" if there is none.
func parseLogin(authorization string) (scheme, login string, err error) {
	if authorization == "" {
		return "", "", nil
	}
	scheme, login, _ = strings.Cut(authorization, " ")
	if !strings.Contains(login, ":") { // the header is in base64, except in the form that the admin commands use
		var decoded []byte
		decoded, err = base64.StdEncoding.DecodeString(login)
		login = string(decoded)
	}
	if user, _, ok := strings.Cut(login, ":"); err != nil || !ok || user == "" || scheme != "digest" && scheme != "sasl" {
		return "", "", errLogin
	}
	return scheme, login, nil
}

func (c *sessionPool) drop(key string, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[key] == e {
		c.remove(key)
	}
}

// remove ends a session. The caller must hold c.mu.
func (c *sessionPool) remove(key string) {
	c.open[key].end()
	delete(c.open, key)
}

// end closes the session in the background.
func (e *entry) end() {
	e.idle.Stop()
	go func() {
		<-e.ready
		if e.client != nil {
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
			defer cancel()
			_ = e.client.Close(ctx) // if this fails, the session expires
		}
	}()
}

func (c *sessionPool) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.open {
		e.end()
	}
	clear(c.open)
}
