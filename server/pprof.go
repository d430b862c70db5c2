package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/pprof"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/node"
)

// servePprof serves profiles of this process at an address until ctx ends. It is off by default,
// because a client that reaches it can read memory and slow the server down.
func servePprof(ctx context.Context, address string, log zerolog.Logger) error {
	l, err := resolver.ListenContext(ctx, address)
	if err != nil {
		return fmt.Errorf("--pprof: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	go node.ServeHTTP(l, mux, log, ctx.Done())
	log.Info().Str("url", fmt.Sprintf("http://%s/debug/pprof/", l.Addr())).Msg("serving profiles")
	return nil
}
