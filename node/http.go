package node

import (
	"context"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

// HTTPS has the TLS options of an HTTP server.
type HTTPS struct {
	Address string // empty for none
	// Wrap adds TLS to a listener. If the argument 'plain' is set, the listener also accepts unencrypted connections.
	Wrap func(l net.Listener, plain bool) net.Listener
}

// ListenHTTP listens on a plain address and on one with TLS. Either may be empty, and they may be equal.
func ListenHTTP(stack resolver.Stack, plain string, s HTTPS) (listeners []net.Listener, err error) {
	for _, address := range slices.Compact([]string{plain, s.Address}) {
		if address == "" {
			continue
		}
		l, err := stack.Listen(address)
		if err != nil {
			for _, l := range listeners {
				err = errors.Join(err, l.Close())
			}
			return nil, fmt.Errorf("HTTP: %w", err)
		}
		if address == s.Address {
			l = s.Wrap(l, address == plain)
		}
		listeners = append(listeners, l)
	}
	return listeners, nil
}

// connectionKey is the key of a request's connection in its context.
type connectionKey struct{}

// httpConnectionsMax limits the connections of an HTTP port, because they use file descriptors that the server reserves for
// itself. Above half of the limit, keep-alive is turned off, so that idle browsers do not block other clients.
const httpConnectionsMax = 30

// ServeHTTP serves clients of l until the channel 'ended' is closed. Timeouts disconnect slow clients.
func ServeHTTP(l net.Listener, h http.Handler, log zerolog.Logger, ended <-chan struct{}) {
	withTLS := func(w http.ResponseWriter, r *http.Request) {
		// net/http does not recognize TLS on a port that also accepts plain connections.
		if c, ok := r.Context().Value(connectionKey{}).(net.Conn); ok && r.TLS == nil {
			r.TLS = socket.TLSState(c)
		}
		h.ServeHTTP(w, r)
	}
	s := &http.Server{
		Handler:           http.HandlerFunc(withTLS),
		ReadHeaderTimeout: 10 * time.Second,
		WriteTimeout:      time.Minute,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          stdlog.New(debugLog{log}, "", 0),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connectionKey{}, c)
		},
	}
	s.ConnState = limitConnections(s, log)
	go func() {
		<-ended
		_ = s.Close()
	}()
	_ = s.Serve(l) // until it is closed
}

// limitConnections returns a hook for s that closes connections above httpConnectionsMax.
func limitConnections(s *http.Server, log zerolog.Logger) func(net.Conn, http.ConnState) {
	var open atomic.Int32
	logOnce := log.Sample(new(loglimit.Limiter))
	return func(c net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			n := open.Add(1)
			s.SetKeepAlivesEnabled(n <= httpConnectionsMax/2)
			if n > httpConnectionsMax {
				_ = c.Close()
				logOnce.Warn().Stringer("client", c.RemoteAddr()).Int("limit", httpConnectionsMax).
					Msg("an HTTP client was refused, because there are too many connections; further ones are not logged for a minute")
			}
		case http.StateClosed, http.StateHijacked:
			open.Add(-1)
		default: // the connection stays open
		}
	}
}

// debugLog logs problems with HTTP clients, such as failed handshakes.
type debugLog struct{ zerolog.Logger }

func (d debugLog) Write(p []byte) (int, error) {
	d.Debug().Msg(strings.TrimSpace(string(p)))
	return len(p), nil
}

// startHTTP serves metrics and health until the server ends.
func (n *Node) startHTTP() error {
	listeners, err := ListenHTTP(n.opt.Stack, n.opt.HTTPAddress, n.opt.HTTPS)
	if err != nil || len(listeners) == 0 {
		return err
	}
	n.http = listeners[0].Addr()
	handler := n.monitor.MetricsAndHealthHandler()
	for _, l := range listeners {
		n.wg.Go(func() { ServeHTTP(l, handler, n.log, n.stop) })
	}
	return nil
}
