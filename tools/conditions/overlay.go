package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// switches is the source of a file that is added to the package. $MUTANT chooses the active mutant. If it is not set,
// the code appends to the file $REACHED the number of each mutant that would have changed a value.
const switches = `package %s
import ("fmt"; "os"; "sync/atomic")
var mutantChosen = func() (n int) { n = -1; fmt.Sscan(os.Getenv("MUTANT"), &n); return n }()
var mutantReached [%d]atomic.Bool
func mutantNegate[B ~bool](n int, value B) B { return mutantForce(n, !value, value) }
func mutantForce[B ~bool](n int, forced, value B) B {
	if n == mutantChosen {
		return forced
	}
	if mutantChosen < 0 && forced != value && !mutantReached[n].Load() && !mutantReached[n].Swap(true) {
		if f, err := os.OpenFile(os.Getenv("REACHED"), os.O_WRONLY|os.O_APPEND, 0); err == nil {
			fmt.Fprintln(f, n)
			f.Close()
		}
	}
	return value
}
`

// writeOverlay writes the package's files with their switches. It returns the mutants, and the overlay's file.
func writeOverlay(folder, work string) (mutants []mutant, overlay string, err error) {
	folder, err = filepath.Abs(folder)
	if err != nil {
		return nil, "", err
	}
	pkg, err := build.ImportDir(folder, 0)
	if err != nil {
		return nil, "", err
	}
	var m mutator
	texts := map[string]string{}
	for _, name := range pkg.GoFiles {
		if texts[name], err = m.rewrite(filepath.Join(folder, name)); err != nil {
			return nil, "", err
		}
	}
	texts["mutant_switches.go"] = fmt.Sprintf(switches, pkg.Name, len(m.mutants))
	replace := map[string]string{}
	for name, text := range texts {
		replace[filepath.Join(folder, name)] = filepath.Join(work, name)
		if err := os.WriteFile(filepath.Join(work, name), []byte(text), 0o600); err != nil {
			return nil, "", err
		}
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, "", err
	}
	overlay = filepath.Join(work, "overlay.json")
	return m.mutants, overlay, os.WriteFile(overlay, encoded, 0o600)
}

// mutant is one change of a condition. Its number is its index among the mutants of its package.
type mutant struct {
	// name is like "Core.vetoes: drop !c.eligible()". It stays the same when code moves. If it would not be unique in its
	// package, the later ones end in " #2", " #3" and so on.
	name     string
	position string // file and line
	// assertion says that the condition only checks an invariant. Correct code never violates one, so no test can
	// notice that the check is missing.
	assertion bool
}

// mutator numbers the mutants of a package, and adds their switches to one file after the other.
type mutator struct {
	mutants []mutant
	named   map[string]int // how many mutants would have each name

	function     string    // the name of the function that is being visited
	assertionEnd token.Pos // where the last assertion ends
	source       string
	positions    *token.FileSet
	insertions   []insertion
}

type insertion struct {
	offset int
	text   string
}

// rewrite returns the text of a file with a switch at each of its mutants.
func (m *mutator) rewrite(path string) (string, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	m.source, m.positions, m.insertions, m.assertionEnd = string(source), token.NewFileSet(), nil, token.NoPos
	file, err := parser.ParseFile(m.positions, path, source, 0)
	if err != nil {
		return "", err
	}
	ast.Inspect(file, m.visit)
	slices.SortStableFunc(m.insertions, func(a, b insertion) int { return cmp.Compare(a.offset, b.offset) })
	var text strings.Builder
	copied := 0
	for _, in := range m.insertions {
		text.WriteString(m.source[copied:in.offset] + in.text)
		copied = in.offset
	}
	return text.String() + m.source[copied:], nil
}

func (m *mutator) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.FuncDecl:
		m.function = functionName(n)
		if strings.HasPrefix(strings.ToLower(n.Name.Name), "audit") {
			m.assertionEnd = n.End()
		}
	case *ast.CallExpr:
		if types.ExprString(n.Fun) == "invariant.Assert" {
			m.assertionEnd = max(m.assertionEnd, n.End())
		}
	case *ast.IfStmt:
		m.mutateCondition(n.Cond)
	case *ast.ForStmt:
		if n.Cond != nil {
			m.wrap(n.Cond, "negate", "mutantNegate(%d, ")
		}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			break
		}
		for _, clause := range n.Body.List {
			for _, condition := range clause.(*ast.CaseClause).List {
				m.mutateCondition(condition)
			}
		}
	case *ast.BinaryExpr:
		if isLogical(n) {
			m.dropTerm(n.X, n.Op)
			m.dropTerm(n.Y, n.Op)
		}
	}
	return true
}

// functionName returns a name like "New" or "Core.Tick".
func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

// mutateCondition adds a mutant that negates a condition. If the condition has a single term, it also adds a mutant
// that forces it to false, which drops its branch.
func (m *mutator) mutateCondition(condition ast.Expr) {
	m.wrap(condition, "negate", "mutantNegate(%d, ")
	if !isLogical(condition) {
		m.dropTerm(condition, token.LOR)
	}
}

// dropTerm adds a mutant that replaces an operand of && by true, or an operand of || by false, so that only the other
// operand counts.
func (m *mutator) dropTerm(term ast.Expr, op token.Token) {
	if chain, ok := term.(*ast.BinaryExpr); ok && chain.Op == op {
		return // each term of the chain gets its own mutant
	}
	m.wrap(term, "drop", "mutantForce(%d, "+fmt.Sprint(op == token.LAND)+", ")
}

func isLogical(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && (binary.Op == token.LAND || binary.Op == token.LOR)
}

// wrap adds a mutant by making expression e the last argument of a function call. The argument 'call' is the text with
// which that call begins, with a %d for the mutant's number.
func (m *mutator) wrap(e ast.Expr, verb, call string) {
	from, to := m.positions.Position(e.Pos()), m.positions.Position(e.End())
	m.insertions = append(m.insertions, insertion{from.Offset, fmt.Sprintf(call, len(m.mutants))}, insertion{to.Offset, ")"})
	code := strings.Join(strings.Fields(m.source[from.Offset:to.Offset]), " ")
	m.mutants = append(m.mutants, mutant{
		name:      m.uniqueName(fmt.Sprintf("%s: %s %s", m.function, verb, code)),
		position:  fmt.Sprintf("%s:%d", filepath.Base(from.Filename), from.Line),
		assertion: e.Pos() < m.assertionEnd,
	})
}

func (m *mutator) uniqueName(name string) string {
	if m.named == nil {
		m.named = map[string]int{}
	}
	m.named[name]++
	if n := m.named[name]; n > 1 {
		return fmt.Sprintf("%s #%d", name, n)
	}
	return name
}
