// Package shellscript finds out which values shell scripts give to variables, without running a program or writing a file.
//
// It evaluates assignments, 'if', 'case', &&, ||, 'test' and 'source' as bash does. It never guesses the rest:
//
//   - Text that it cannot know, such as the output of a command, becomes a placeholder in the value; see Outcome.Unknown.
//   - If it cannot know whether a condition holds, it follows both branches, and returns an Outcome for each.
//   - A variable that a loop or a function assigns is unknown.
//   - A command that could assign any variable, such as 'eval', causes an Error.
package shellscript

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Limits, far above those of any settings file.
const (
	outcomesMax   = 1024
	stepsMax      = 10_000 // commands in one outcome
	depthMax      = 16     // files that include each other
	valueBytesMax = 1 << 20
)

// SourceLine is a location in a script, with the source text there.
type SourceLine struct {
	File string
	Line int
	Text string
}

// Error says why a script cannot be evaluated.
type Error struct {
	SourceLine
	Why   string
	Cause error // if a file could not be read
}

func (e *Error) Error() string { return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Why) }

// Machine is what scripts can see.
type Machine struct {
	// Variable returns a variable's value before the scripts run. If the variable is not set, the result 'known' says
	// whether that is certain.
	Variable func(name string) (value string, set, known bool)
	Read     func(file string) ([]byte, error)
	Stat     func(file string) (fs.FileInfo, error)
}

// choice is a condition that could not be evaluated, and what an Outcome assumes.
type choice struct {
	SourceLine
	holds bool
}

// Outcome is one way in which the scripts can end.
type Outcome struct {
	Skipped []SourceLine // the commands that were not run

	machine   *Machine
	choices   []choice
	variables map[string]*string // the value is nil if a script has unset the variable
	exported  map[string]bool    // has only the variables whose export a script has changed
	unknown   []SourceLine       // what each placeholder stands for
}

// PartsFrom returns the first condition at which this outcome and the other one take different branches.
func (o *Outcome) PartsFrom(other *Outcome) *SourceLine {
	for i, c := range o.choices {
		if i >= len(other.choices) || c != other.choices[i] {
			return &c.SourceLine
		}
	}
	return &SourceLine{}
}

// Evaluate evaluates the files as the shell's 'source' would, and skips those that do not exist. It returns at least
// one outcome, or an *Error.
func Evaluate(m *Machine, files ...string) ([]*Outcome, error) {
	var all []*Outcome
	var exited error
	for plan, runs := []choice(nil), 1; ; runs++ {
		r := &run{Outcome: &Outcome{machine: m, variables: map[string]*string{}, exported: map[string]bool{}},
			plan: plan, functions: map[string]*syntax.Stmt{}}
		for _, file := range files {
			r.source(file, SourceLine{File: file})
		}
		switch {
		case r.exited: // the script would start no server, so drop this outcome
			exited = r.err
		case r.err != nil:
			return nil, r.err
		default:
			all = append(all, r.Outcome)
		}
		plan = slices.Clone(r.choices)
		for len(plan) > 0 && !plan[len(plan)-1].holds {
			plan = plan[:len(plan)-1]
		}
		switch {
		case len(plan) == 0 && len(all) == 0:
			return nil, exited
		case len(plan) == 0:
			return all, nil
		case runs == outcomesMax:
			return nil, &Error{SourceLine: plan[0].SourceLine, Why: "too many conditions depend on commands"}
		}
		plan[len(plan)-1].holds = false
	}
}

// status is the exit status of a command.
type status struct {
	ok      bool
	unknown *SourceLine // the command whose status is unknown; nil if the status is certain
}

var succeeded = status{ok: true}

// run evaluates the scripts once.
type run struct {
	*Outcome
	plan       []choice // the choices to make at the first unknown conditions; later ones are assumed to hold
	functions  map[string]*syntax.Stmt
	readOnly   []string
	exportsAll bool // after set -a

	file, text   string // the name and content of the file that is being evaluated
	depth, steps int
	returned     bool // a 'return' has ended the current file
	exited       bool
	err          error
}

func (r *run) locate(n syntax.Node) SourceLine {
	from, to := min(int(n.Pos().Offset()), len(r.text)), min(int(n.End().Offset()), len(r.text))
	text, _, _ := strings.Cut(r.text[from:max(from, to)], "\n")
	return SourceLine{r.file, int(n.Pos().Line()), text}
}

func (r *run) fail(at SourceLine, why string) {
	if r.err == nil {
		r.err = &Error{SourceLine: at, Why: why}
	}
}

// skip records a command that is not run, and returns an unknown status. If the command could change variables, the
// caller must already have marked them as unknown.
func (r *run) skip(n syntax.Node) status {
	at := r.locate(n)
	r.Skipped = append(r.Skipped, at)
	return status{unknown: &at}
}

// evaluateCondition returns whether a condition holds. If that is unknown, it chooses by the plan, and records the choice.
func (r *run) evaluateCondition(s status) bool {
	if s.unknown == nil {
		return s.ok
	}
	c := choice{*s.unknown, len(r.choices) >= len(r.plan) || r.plan[len(r.choices)].holds}
	r.choices = append(r.choices, c)
	return c.holds
}

// source evaluates a file. If the file does not exist, only the command fails, and the evaluation continues.
func (r *run) source(file string, at SourceLine) status {
	b, err := r.machine.Read(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return status{}
	case err != nil:
		r.err = cmp.Or[error](r.err, &Error{SourceLine: at, Why: err.Error(), Cause: err})
		return status{}
	case r.depth == depthMax:
		r.fail(at, "the files include each other")
		return status{}
	}
	text := strings.ReplaceAll(string(b), "\r\n", "\n")
	script, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		at, why := SourceLine{File: file}, err.Error()
		if wrong, is := errors.AsType[syntax.ParseError](err); is {
			at.Line, why = int(wrong.Pos.Line()), wrong.Text
		}
		r.fail(at, "not a valid shell script: "+why)
		return status{}
	}
	outerFile, outerText := r.file, r.text
	r.file, r.text, r.depth = file, text, r.depth+1
	s := r.list(script.Stmts)
	r.file, r.text, r.depth, r.returned = outerFile, outerText, r.depth-1, false
	return s
}

func (r *run) list(all []*syntax.Stmt) status {
	s := succeeded
	for _, stmt := range all {
		r.steps++
		if r.steps > stepsMax {
			r.fail(r.locate(stmt), "the scripts have too many commands")
		}
		if r.err != nil || r.returned {
			break
		}
		s = r.statement(stmt)
		s.ok = s.ok != stmt.Negated
	}
	return s
}

func (r *run) statement(stmt *syntax.Stmt) status {
	if stmt.Background || stmt.Coprocess {
		return r.skip(stmt)
	}
	switch c := stmt.Cmd.(type) {
	case *syntax.CallExpr:
		return r.call(c)
	case *syntax.DeclClause:
		r.declare(c)
		return succeeded
	case *syntax.Block:
		return r.list(c.Stmts)
	case *syntax.IfClause:
		for ; c != nil; c = c.Else {
			if r.evaluateCondition(r.list(c.Cond)) {
				return r.list(c.Then)
			}
		}
		return succeeded
	case *syntax.CaseClause:
		return r.evaluateCase(c)
	case *syntax.TestClause:
		return r.extendedTest(c.X)
	case *syntax.BinaryCmd:
		if c.Op != syntax.AndStmt && c.Op != syntax.OrStmt { // a pipeline runs in other shells
			return r.skip(c)
		}
		if ok := r.evaluateCondition(r.list([]*syntax.Stmt{c.X})); ok != (c.Op == syntax.AndStmt) {
			return status{ok: ok}
		}
		return r.list([]*syntax.Stmt{c.Y})
	case *syntax.FuncDecl:
		if c.Name != nil {
			r.functions[c.Name.Value] = c.Body
		}
		return succeeded
	case *syntax.Subshell, nil:
		return r.skip(stmt)
	}
	r.invalidate(stmt, r.locate(stmt), map[string]bool{})
	return r.skip(stmt)
}

// evaluateCase evaluates a case clause.
func (r *run) evaluateCase(c *syntax.CaseClause) status {
	word := r.value(c.Word)
	for _, item := range c.Items {
		if item.Op != syntax.Break {
			r.fail(r.locate(item), "a case that falls through is not supported")
		}
		if slices.ContainsFunc(item.Patterns, func(p *syntax.Word) bool { return r.evaluateCondition(r.matches(word, p, c)) }) {
			return r.list(item.Stmts)
		}
	}
	return succeeded
}
