package shellscript

import (
	"strings"
	"unicode/utf8"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// A placeholder stands for unknown text. It is a private-use character, whose offset from firstPlaceholder is an index into
// Outcome.unknown.
const firstPlaceholder, lastPlaceholder = 0xF0000, 0xFFFFD

func isPlaceholder(c rune) bool { return c >= firstPlaceholder && c <= lastPlaceholder }
func isKnown(text string) bool  { return !strings.ContainsFunc(text, isPlaceholder) }

// Value returns a variable's value at the end. It can contain placeholders.
func (o *Outcome) Value(name string) string {
	value, _ := o.lookUp(name, SourceLine{Text: "$" + name})
	return value
}

// Exported reports whether a variable, if it is set, is passed on to the programs that a script starts at its end.
func (o *Outcome) Exported(name string) bool {
	if exported, changed := o.exported[name]; changed {
		return exported
	}
	_, inherited, _ := o.machine.Variable(name)
	_, assigned := o.variables[name]
	return inherited || !assigned
}

// Unknown returns the text before the first placeholder in the given value, and the place in a script that the
// placeholder stands for. That place is nil if the value has no placeholder.
func (o *Outcome) Unknown(value string) (before string, cause *SourceLine) {
	at := strings.IndexFunc(value, isPlaceholder)
	if at < 0 {
		return value, nil
	}
	if c, _ := utf8.DecodeRuneInString(value[at:]); int(c-firstPlaceholder) < len(o.unknown) {
		return value[:at], &o.unknown[c-firstPlaceholder]
	}
	return value[:at], &SourceLine{Text: value} // the script itself contains a private-use character
}

// placeholder returns a new placeholder for the unknown text that comes from the given place.
func (o *Outcome) placeholder(at SourceLine) string {
	o.unknown = append(o.unknown, at)
	return string(rune(min(firstPlaceholder+len(o.unknown)-1, lastPlaceholder)))
}

func (o *Outcome) lookUp(name string, at SourceLine) (value string, set bool) {
	if v, assigned := o.variables[name]; assigned {
		if v == nil {
			return "", false
		}
		return *v, true
	}
	value, set, known := o.machine.Variable(name)
	if !set && (!known || isSetByShell(name)) {
		return o.placeholder(at), true
	}
	return value, set
}

// isSetByShell reports whether a shell sets a parameter itself.
func isSetByShell(name string) bool {
	return !syntax.ValidName(name) || strings.HasPrefix(name, "BASH") ||
		strings.Contains(" _ EUID HOSTNAME HOSTTYPE LINENO MACHTYPE OSTYPE PPID PWD RANDOM SECONDS SHLVL UID ", " "+name+" ")
}

func (r *run) set(name, value string, at SourceLine) {
	if len(value) > valueBytesMax {
		r.fail(at, "the value is too long")
		return
	}
	r.variables[name] = &value
	if r.exportsAll {
		r.exported[name] = true
	}
}

// environment lets package expand read and write the variables for a word.
type environment struct {
	*run
	at SourceLine
}

func (e environment) Get(name string) expand.Variable {
	if _, assigned := e.variables[name]; name == "IFS" && !assigned {
		return expand.Variable{}
	}
	if value, set := e.lookUp(name, e.at); set {
		return expand.Variable{Set: true, Kind: expand.String, Str: value}
	}
	return expand.Variable{}
}

func (e environment) Set(name string, v expand.Variable) error {
	e.set(name, v.String(), e.at)
	return nil
}

func (environment) Each(func(string, expand.Variable) bool) {}

// tryExpand calls a function of package expand, and turns its panics on unsupported expansions into errors.
func (r *run) tryExpand(w *syntax.Word, do func(*expand.Config) error) {
	at := r.locate(w)
	defer func() {
		if recover() != nil {
			r.fail(at, "this expansion is not supported")
		}
	}()
	if err := do(r.prepare(w)); err != nil {
		r.fail(at, err.Error())
	}
}

// value expands a word as the value of an assignment.
func (r *run) value(w *syntax.Word) (text string) {
	if w != nil {
		r.tryExpand(w, func(c *expand.Config) (err error) {
			text, err = expand.Literal(c, w)
			return err
		})
	}
	return text
}

// fields expands words as the arguments of a command. It does not look up the files that match a pattern such as
// *.conf, so such a word gets a placeholder.
func (r *run) fields(words []*syntax.Word) (all []string) {
	for _, w := range words {
		r.tryExpand(w, func(c *expand.Config) error {
			more, err := expand.Fields(c, w)
			for _, part := range w.Parts {
				if l, is := part.(*syntax.Lit); is && strings.ContainsAny(l.Value, "*?") && len(more) > 0 {
					more[0] += r.placeholder(r.locate(w))
				}
			}
			if isSplit(w) && hasEmptyQuotes(w) {
				if whole, _ := expand.Literal(c, w); strings.ContainsAny(whole, " \t\n") {
					more = append(more, r.placeholder(r.locate(w)))
				}
			}
			all = append(all, more...)
			return err
		})
	}
	return all
}
