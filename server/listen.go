package server

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
)

// ports holds the HTTP ports. They stay open through both phases of a server: while it stands in for a ZooKeeper, and
// when its node runs. The client ports also stay open from one phase to the next, but this type does not hold them. The
// first phase opens them itself, so that clients do not wait at a server that is still reading its data.
type ports struct {
	metrics, admin httpPort
	cancel         context.CancelFunc
}

// openHTTPPorts opens the HTTP ports. Requests wait there until httpPort.serveOrSwapHandler sets a handler. If a port cannot be opened,
// listen ignores the error, and httpPort.serveOrSwapHandler tries again and reports it. The steps that run between the two calls
// usually find a better explanation for a port that is in use, such as a locked directory or a ZooKeeper that still
// runs.
func (p *Plan) openHTTPPorts(o *node.Options) *ports {
	ctx, cancel := context.WithCancel(context.Background())
	all := &ports{cancel: cancel,
		metrics: httpPort{stack: o.Stack, plain: o.HTTPAddress, secure: o.HTTPS, log: o.Log, ended: ctx.Done()},
		admin:   httpPort{stack: o.Stack, plain: p.Config.Admin.Address, local: true, log: o.Log, ended: ctx.Done()},
	}
	all.admin.secure, all.admin.certificateErr = (&encryption.Keys{Config: p.Config, Log: o.Log}).LoadHTTPS(&p.Config.AdminTLS)
	_, _ = all.metrics.open(), all.admin.open()
	return all
}

func (p *ports) close() {
	p.cancel()
	for _, l := range slices.Concat(p.metrics.listeners, p.admin.listeners) {
		_ = l.Close() // close the port now, because the server may start again and need it
	}
}

// httpPort is an HTTP service with a plain address and a TLS address, either of which may be empty. Only one goroutine
// may call open and serve.
type httpPort struct {
	stack          resolver.Stack
	plain          string
	secure         node.HTTPS
	certificateErr error // why its certificate cannot be used; nil if it can
	local          bool  // see guardAgainstDNSRebinding
	log            zerolog.Logger

	listeners []net.Listener
	handler   atomic.Pointer[http.Handler] // nil until it serves
	ended     <-chan struct{}
}

func (h *httpPort) open() (err error) {
	if h.listeners == nil && h.certificateErr == nil {
		h.listeners, err = node.ListenHTTP(h.stack, h.plain, h.secure)
	}
	return cmp.Or(h.certificateErr, err)
}

// serveOrSwapHandler makes the given handler serve all further requests, including those on connections that are already open.
func (h *httpPort) serveOrSwapHandler(next http.Handler) error {
	if err := h.open(); err != nil || h.handler.Swap(&next) != nil {
		return err
	}
	for _, l := range h.listeners {
		var current http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*h.handler.Load()).ServeHTTP(w, r) })
		if a, ok := l.Addr().(*net.TCPAddr); ok && h.local && a.IP.IsLoopback() {
			current = guardAgainstDNSRebinding(current, h.log, h.plain, h.secure.Address)
		}
		go node.ServeHTTP(l, current, h.log, h.ended)
	}
	return nil
}
