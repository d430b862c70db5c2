// Package page keeps the names under which release 0.3.0 offered the web page. New programs use server/page.
package page

import (
	"context"
	"net"
	"net/http"
)

import current "github.com/zabkeeper/zabkeeper/server/page"

// Options are the settings of a Page.
type Options struct {
	// Dial opens a client connection to this server on behalf of the browser at the given host.
	Dial     func(host string) (net.Conn, error)
	Commands string // the path of ZooKeeper's admin commands
	Write    bool   // allow changes of nodes
}

// Page serves the web page.
type Page = current.Page

// New returns a page.
func New(o Options) *Page {
	return current.New(current.Options{Commands: o.Commands, Write: o.Write,
		Status: func(context.Context, string, string) (net.Conn, error) { return o.Dial("127.0.0.1") },
		Admit: func(r *http.Request) (current.Browser, error) {
			host, _, err := net.SplitHostPort(r.RemoteAddr)
			return browser{host, o.Dial}, err
		}})
}

type browser struct {
	host string
	dial func(string) (net.Conn, error)
}

func (b browser) Address() string            { return b.host }
func (browser) Certificate() string          { return "" }
func (b browser) Connect() (net.Conn, error) { return b.dial(b.host) }
