package config

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// Problem is a mistake in a file, and how to fix it.
type Problem struct {
	File  string `json:"file,omitempty"`
	Line  int    `json:"line,omitempty"`  // 0 for no particular line
	Value string `json:"value,omitempty"` // as it was written
	What  string `json:"what"`
	Fix   string `json:"fix,omitempty"`

	// Key is the setting that the problem is about, for code that acts on it; "" if it is unknown.
	Key string `json:"-"`

	denied bool // this user may not read a file
}

// String returns the problem on one line.
func (p Problem) String() string {
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ":%d", p.Line)
		}
		b.WriteString(": ")
	}
	if p.Value != "" {
		fmt.Fprintf(&b, "%q: ", p.Value)
	}
	b.WriteString(p.What)
	if p.Fix != "" {
		b.WriteString("; " + p.Fix)
	}
	return b.String()
}

// Problems is an error that lists all mistakes.
type Problems []Problem

// Error returns one line for each problem.
func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i := range p {
		lines[i] = p[i].String()
	}
	return strings.Join(lines, "\n")
}

// Is matches fs.ErrPermission if one of the problems is a file that this user may not read.
func (p Problems) Is(target error) bool {
	return target == fs.ErrPermission && slices.ContainsFunc(p, func(problem Problem) bool { return problem.denied })
}

// orNil returns p as an error, or nil if it is empty.
func (p Problems) orNil() error {
	if len(p) == 0 {
		return nil
	}
	return p
}

func (p *Problems) add(file string, line int, value, what, fix string) {
	*p = append(*p, Problem{File: file, Line: line, Value: value, What: what, Fix: fix})
}

// addSetting adds a problem with a setting, whose line the caller does not know. The detail follows the key, as in " = 5".
func (p *Problems) addSetting(key, detail, what, fix string) {
	*p = append(*p, Problem{Key: key, Value: key + detail, What: what, Fix: fix})
}

// addUnreadable is like the method add, for a file that could not be read because of err.
func (p *Problems) addUnreadable(file string, line int, value string, err error, fix string) {
	if errors.Is(err, textfile.ErrNUL) {
		fix = "" // the error has its own
	}
	p.add(file, line, value, err.Error(), fix)
	(*p)[len(*p)-1].denied = errors.Is(err, fs.ErrPermission)
}
