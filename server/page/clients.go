package page

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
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
)

var (
	errLogin   = errors.New("log in with digest or sasl, a user and a password")
	errTooMany = errors.New("too many browsers use this page; try again in a minute")
)

// clients holds the sessions of browsers by address, certificate and login.
type clients struct {
	mu   sync.Mutex
	open map[string]*entry
}

// entry is a session, possibly still connecting.
type entry struct {
	ready  chan struct{} // closed when client and err are set
	client *client.Client
	err    error
	idle   *time.Timer
}

// get returns the client of a browser. The argument 'authorization' is the HTTP header: either empty, or "SCHEME
// BASE64", where BASE64 encodes user:password.
func (c *clients) get(ctx context.Context, b Browser, authorization string) (*client.Client, error) {
	host := b.Address()
	key := fmt.Sprintf("%s %x %s", host, sha256.Sum256([]byte(b.Certificate())), authorization)
	c.mu.Lock()
	e := c.open[key]
	if e == nil {
		if len(c.open) >= clientsMax || c.countOf(host) >= sessionsPerHostMax {
			c.mu.Unlock()
			return nil, errTooMany
		}
		e = &entry{ready: make(chan struct{})}
		e.idle = time.AfterFunc(idleTimeout, func() { c.drop(key, e) })
		c.open[key] = e
		go func() {
			e.client, e.err = connect(b, authorization)
			close(e.ready)
		}()
	}
	e.idle.Reset(idleTimeout)
	c.mu.Unlock()
	select {
	case <-e.ready:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if e.err != nil || ended(e.client) {
		c.drop(key, e) // the next request tries again
	}
	return e.client, e.err
}

// check returns an error unless the server answers a browser's requests.
func (c *clients) check(ctx context.Context, b Browser, authorization string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	session, err := c.get(ctx, b, authorization)
	if err == nil {
		_, _, err = session.Exists(ctx, "/")
	}
	if errors.Is(err, client.ErrNoAuth) { // the session works; only the root's ACL denies the read
		return nil
	}
	return err
}

// countOf returns the number of sessions of an address. The caller must hold c.mu.
func (c *clients) countOf(host string) (n int) {
	for key := range c.open {
		if strings.HasPrefix(key, host+" ") {
			n++
		}
	}
	return n
}

func ended(c *client.Client) bool {
	select {
	case <-c.Done():
		return true
	default:
		return false
	}
}

func connect(b Browser, authorization string) (*client.Client, error) {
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

func (c *clients) drop(key string, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[key] == e {
		delete(c.open, key)
		e.end()
	}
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

func (c *clients) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.open {
		e.end()
	}
	clear(c.open)
}
