package flagcheck

import (
	"slices"
	"strings"
)

// form is a way to use a command in which it does not read all its flags. Several forms can apply to one line.
type form struct {
	name    string // completes "--flag has no effect"
	applies func(*line) bool
	flags   []string
	isOnly  bool // flags lists those that it reads, instead of those that it ignores
}

func when(name string, applies func(*line) bool) form { return form{name: name, applies: applies} }

func always(reason string) form {
	return when("here, because "+reason, func(*line) bool { return true })
}

func with(flag string) form { return when("with --"+flag, func(l *line) bool { return l.has(flag) }) }

func without(flag string) form {
	return when("without --"+flag, func(l *line) bool { return !l.has(flag) })
}

// reads lists all flags that a form reads, so a flag that the command gets later is reported until it is added.
func (f form) reads(flags string) form {
	f.flags = strings.Fields(flags)
	f.isOnly = true
	return f
}

func (f form) ignores(flags string) form {
	f.flags = strings.Fields(flags)
	return f
}

// zero is for a number that the command takes as "not given" if it is 0.
func zero(flag, outcome string) form {
	return when("if it is 0: "+outcome, func(l *line) bool {
		value := l.flags.Lookup(flag).Value.String()
		return value == "0" || value == "0s"
	}).ignores(flag)
}

// replacedBy is for two flags that set the same thing.
func replacedBy(later, earlier string) form {
	return when("before --"+later, func(l *line) bool { return l.follows(later, earlier) }).ignores(earlier)
}

// address is for a command whose arguments can name the servers. --cluster then still provides a login and TLS.
func address(applies func(*line) bool) form {
	return when("with an address among the arguments", applies).ignores("server")
}

func addressAt(index int) form { return address(func(l *line) bool { return l.hasAddress(index) }) }

// formThatIgnores returns nil if the command reads the flag.
func (l *line) formThatIgnores(flag string) *form {
	for _, f := range slices.Concat(forms[l.command], commonForms) {
		if slices.Contains(f.flags, flag) != f.isOnly && f.applies(l) {
			return &f
		}
	}
	return nil
}
