// Package startlog lets a server at a terminal leave out the lines that every start logs. The code that logs a line marks it, as in
// log.Info().Func(startlog.Routine).
package startlog

import (
	"context"
	"sync/atomic"

	"github.com/rs/zerolog"
)

type mark int

const (
	routine mark = iota + 1
	last
)

type markKey struct{}

// Routine marks a line that every start logs.
func Routine(line *zerolog.Event) { line.Ctx(context.WithValue(line.GetCtx(), markKey{}, routine)) }

// Last marks the line with which a start ends.
func Last(line *zerolog.Event) { line.Ctx(context.WithValue(line.GetCtx(), markKey{}, last)) }

// Quiet is a hook that drops routine lines at the level info, until the last line of the start.
type Quiet struct{ over atomic.Bool }

// Run implements zerolog.Hook.
func (q *Quiet) Run(line *zerolog.Event, level zerolog.Level, _ string) {
	if level != zerolog.InfoLevel || q.over.Load() {
		return
	}
	switch line.GetCtx().Value(markKey{}) {
	case routine:
		line.Discard()
	case last:
		q.over.Store(true)
	}
}
