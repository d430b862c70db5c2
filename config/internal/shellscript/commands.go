package shellscript

import (
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// opaqueBuiltins are the builtins that can assign any variable, or change what later commands mean.
var opaqueBuiltins = []string{"eval", "alias", "builtin", "enable", "getopts", "mapfile", "readarray"}

func (r *run) call(c *syntax.CallExpr) status {
	at := r.locate(c)
	if len(c.Args) == 0 {
		unknownBefore := len(r.unknown)
		for _, a := range c.Assigns {
			r.assignment(a)()
		}
		if len(r.unknown) > unknownBefore { // the exit status is that of the command in the value
			return status{unknown: &at}
		}
		return succeeded
	}
	args := r.fields(c.Args)
	for _, a := range c.Assigns { // these assignments last only for this command, but side effects in their values persist
		r.forgetAssigned(a, at)
	}
	if len(args) > 1 && args[0] == "command" && !strings.HasPrefix(args[1], "-") {
		args = args[1:]
	}
	if len(args) == 0 {
		return succeeded
	}
	switch name := args[0]; {
	case r.functions[name] != nil:
		r.invalidate(r.functions[name], at, map[string]bool{name: true})
	case strings.HasPrefix(name, "-"):
		r.fail(r.locate(c.Args[0]), "the shell takes this for a command, because quotes are missing")
	case slices.Contains(opaqueBuiltins, name), !isKnown(name) && !strings.Contains(name, "/"):
		r.fail(at, "this command can set any variable")
	default:
		return r.builtin(name, args[1:], c)
	}
	return r.skip(c)
}

func (r *run) builtin(name string, args []string, c *syntax.CallExpr) status {
	at := r.locate(c)
	switch name {
	case ":", "true", "false":
		return status{ok: name != "false"}
	case "[", "test":
		if name == "[" {
			args = args[:max(len(args)-1, 0)]
		}
		return r.test(args, at)
	case ".", "source":
		if len(args) == 0 || !isKnown(args[0]) || !filepath.IsAbs(args[0]) {
			r.fail(at, "it is unknown which file this is, because that depends on a command or on the working directory")
			return status{}
		}
		return r.source(args[0], at)
	case "unset":
		for _, variable := range args {
			if args[0] == "-f" {
				delete(r.functions, variable)
			} else if r.mayChange(variable, at) {
				r.variables[variable] = nil
				r.exported[variable] = false
			}
		}
		return succeeded
	case "set":
		r.setOptions(args)
	case "return":
		r.returned = true
		return status{unknown: &at}
	case "exit":
		r.exited = r.err == nil
		r.fail(at, "the script ends here, and would start no server")
	case "read", "printf":
		for _, variable := range args {
			if syntax.ValidName(variable) && (name == "read" || args[0] == "-v") {
				r.set(variable, r.placeholder(at), at)
			}
		}
	case "cd", "pushd", "popd":
		r.set("PWD", r.placeholder(at), at)
	}
	return r.skip(c)
}

// setOptions notes whether the shell's builtin 'set' turns the automatic export of assigned variables (set -a) on or
// off.
func (r *run) setOptions(args []string) {
	for i, arg := range args {
		if arg == "--" {
			return
		}
		if !strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "+") {
			continue
		}
		byName := strings.HasSuffix(arg, "o") && i+1 < len(args) && args[i+1] == "allexport"
		if byName || strings.Contains(arg, "a") {
			r.exportsAll = arg[0] == '-'
		}
	}
}

// declare evaluates the builtins 'export', 'readonly' and the like. As for any command, all arguments are expanded
// before the first takes effect.
func (r *run) declare(c *syntax.DeclClause) {
	if c.Variant.Value == "local" {
		r.fail(r.locate(c), "local has no effect outside a function")
	}
	var effects []func()
	readOnly := c.Variant.Value == "readonly"
	exports := c.Variant.Value == "export"
	for _, a := range c.Args {
		if a.Name == nil && a.Value != nil && slices.Contains([]string{"-x", "-rx", "-xr", "-gx"}, a.Value.Lit()) {
			exports = true
		}
		variable := ""
		if a.Name != nil {
			variable = a.Name.Value
		} else if a.Value != nil && slices.Contains([]string{"-r", "-rx", "-xr"}, a.Value.Lit()) {
			readOnly = true
		}
		switch {
		case hasBraces(a.Value) && isSplit(a.Value):
			r.fail(r.locate(c), "this command can set any variable")
		case a.Name != nil && hasBraces(a.Value):
			effects = append(effects, func() { r.set(variable, r.placeholder(r.locate(a)), r.locate(a)) })
		case a.Name != nil && !a.Naked:
			effects = append(effects, r.assignment(a))
		case a.Name != nil, a.Value != nil && slices.Contains([]string{"-x", "-r", "-g", "-rx", "-xr", "-gx", "--"}, a.Value.Lit()):
		default:
			word := r.value(a.Value)
			name, value, assigns := strings.Cut(word, "=")
			if !syntax.ValidName(name) || len(r.fields([]*syntax.Word{a.Value})) != 1 {
				r.fail(r.locate(c), "this command can set any variable")
			} else if assigns && r.mayChange(name, r.locate(a)) {
				effects = append(effects, func() { r.set(name, value, r.locate(a)) })
			}
			variable = name
		}
		if exports {
			effects = append(effects, func() { r.exported[variable] = true })
		}
		if readOnly {
			effects = append(effects, func() { r.readOnly = append(r.readOnly, variable) })
		}
	}
	for _, effect := range effects {
		effect()
	}
}

// mayChange reports whether the evaluation can go on to change a variable. If the variable is read-only, it ends the
// evaluation with an error, because shells differ in how they continue after such an attempt.
func (r *run) mayChange(name string, at SourceLine) bool {
	if slices.Contains(r.readOnly, name) {
		r.fail(at, name+" is read-only")
	}
	return r.err == nil
}

// assignment expands the value, and returns a function that assigns it.
func (r *run) assignment(a *syntax.Assign) func() {
	at, value := r.locate(a), ""
	if a.Array != nil || a.Index != nil {
		value = r.placeholder(at)
	} else {
		value = r.value(a.Value)
	}
	return func() {
		before := ""
		if a.Append {
			before, _ = r.lookUp(a.Name.Value, at)
		}
		if r.mayChange(a.Name.Value, at) {
			r.set(a.Name.Value, before+value, at)
		}
	}
}

// invalidate marks as unknown every variable that a loop or a function can assign. The map 'called' holds the functions
// that it has already visited.
func (r *run) invalidate(body syntax.Node, at SourceLine, called map[string]bool) {
	syntax.Walk(body, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.Subshell:
			return false
		case *syntax.DeclClause:
			r.assumeExported(n)
		case *syntax.Assign:
			if n.Name != nil && !n.Naked {
				r.set(n.Name.Value, r.placeholder(at), at)
			} else if n.Name == nil && n.Value != nil && !strings.HasPrefix(n.Value.Lit(), "-") {
				r.fail(at, "this command can set any variable")
			}
		case *syntax.WordIter:
			r.set(n.Name.Value, r.placeholder(at), at)
		case *syntax.ParamExp:
			if n.Param != nil && n.Exp != nil && (n.Exp.Op == syntax.AssignUnset || n.Exp.Op == syntax.AssignUnsetOrNull) {
				r.set(n.Param.Value, r.placeholder(at), at)
			}
		case *syntax.BinaryArithm:
			r.invalidateOperand(n.X, at)
		case *syntax.UnaryArithm:
			r.invalidateOperand(n.X, at)
		case *syntax.CallExpr:
			r.invalidateCall(n.Args, at, called)
		}
		return true
	})
}

// assumeExported assumes that an export in a loop or a function is executed. Otherwise its variable would seem to have no
// effect on programs.
func (r *run) assumeExported(c *syntax.DeclClause) {
	exports := c.Variant.Value == "export"
	for _, a := range c.Args {
		if a.Name == nil && a.Value != nil && strings.Contains(a.Value.Lit(), "x") { // an option, as in declare -gx
			exports = true
		}
		if a.Name != nil && exports {
			r.exported[a.Name.Value] = true
		}
	}
}

func (r *run) invalidateOperand(x syntax.Node, at SourceLine) {
	if w, is := x.(*syntax.Word); is && syntax.ValidName(w.Lit()) {
		r.set(w.Lit(), r.placeholder(at), at)
	}
}

func (r *run) invalidateCall(args []*syntax.Word, at SourceLine, called map[string]bool) {
	if len(args) == 0 {
		return
	}
	switch name := args[0].Lit(); {
	case r.functions[name] != nil && !called[name]:
		called[name] = true
		r.invalidate(r.functions[name], at, called)
	case name == ".", name == "source", slices.Contains(opaqueBuiltins, name):
		r.fail(at, "this command can set any variable")
	case name == "read", name == "unset", name == "printf":
		for _, a := range args[1:] {
			r.invalidateOperand(a, at)
		}
	case name == "set":
		var options []string
		for _, a := range args[1:] {
			options = append(options, a.Lit())
		}
		// The command may or may not run. As in assumeExported, assume the case in which more variables are exported.
		if !r.exportsAll {
			r.setOptions(options)
		}
	case name == "return" && len(called) == 0:
		// This 'return' is in a loop and not in a function, so it may end the file.
		r.returned = r.returned || !r.evaluateCondition(status{unknown: &at})
	}
}
