package flagcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Strictness says which findings a command refuses. It only warns of the others.
type Strictness int

// Each strictness also refuses what the ones before it refuse.
const (
	// Reads is for a command that changes nothing, and for the prompt.
	Reads Strictness = iota
	// Checks is for a command whose answer permits a change. It refuses empty and repeated flags.
	Checks
	// Writes is for a command that writes, deletes or serves. It also refuses misplaced flags.
	Writes
	// never marks a finding that cannot change what a command does.
	never
)

// finding is a word that a command would not obey.
type finding struct {
	refusedFrom Strictness
	problem     string
	warning     string // what a command says if it goes on; "" for nothing
}

// Findings are the words of one line that its command would not obey.
type Findings []finding

func (f *Findings) add(refusedFrom Strictness, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	*f = append(*f, finding{refusedFrom, text, text})
}

// Refusal returns the error with which a command of this strictness refuses the line, or nil.
func (f Findings) Refusal(s Strictness) error {
	for _, found := range f {
		switch {
		case found.refusedFrom > s:
		case strings.HasSuffix(found.problem, "?"):
			return errors.New(found.problem + " Nothing was changed")
		default:
			return errors.New(found.problem + "; nothing was changed")
		}
	}
	return nil
}

// Enforce returns the refusal. If there is none, it prints the warnings.
func (f Findings) Enforce(warnings io.Writer, s Strictness) error {
	if err := f.Refusal(s); err != nil {
		return err
	}
	for _, found := range f {
		if found.warning != "" {
			_, _ = fmt.Fprintln(warnings, "warning:", found.warning)
		}
	}
	return nil
}

type findingsKey struct{}

// Postpone passes the findings on to a command that learns only while it runs whether it writes.
func (f Findings) Postpone(ctx context.Context) context.Context {
	return context.WithValue(ctx, findingsKey{}, f)
}

// Postponed returns the findings that Postpone has put into the context.
func Postponed(ctx context.Context) Findings {
	f, _ := ctx.Value(findingsKey{}).(Findings)
	return f
}
