package layout

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// calls reports whether code calls a function whose name begins with prefix.
func calls(code ast.Node, prefix string) bool {
	for n := range ast.Preorder(code) {
		if call, ok := n.(*ast.CallExpr); ok && strings.HasPrefix(types.ExprString(call.Fun), prefix) {
			return true
		}
	}
	return false
}

func testFunctions(file *ast.File) (tests []*ast.FuncDecl) {
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if ok && strings.HasPrefix(f.Name.Name, "Test") && f.Name.Name != "TestMain" {
			tests = append(tests, f)
		}
	}
	return tests
}

// TestSystemTestsAreMarked keeps them out of a plain 'go test ./...'.
func TestSystemTestsAreMarked(t *testing.T) {
	quick := []string{"systemtest/internal/writes"}
	marked := map[string]bool{}
	for _, s := range sources() {
		if s.test && strings.HasPrefix(s.dir, "systemtest/") && !slices.Contains(quick, s.dir) {
			marked[s.dir] = marked[s.dir] || calls(s.file, "longtests.MarkPackage")
		}
	}
	for dir, isMarked := range marked {
		if !isMarked {
			t.Errorf("%s needs a TestMain that calls longtests.MarkPackage", dir)
		}
	}
}

func TestPropertyTestsAreSeeded(t *testing.T) {
	drawing, seeded := map[string]bool{}, map[string]bool{"internal/testkit/seeded": true}
	for _, s := range sources() {
		for _, spec := range s.file.Imports {
			switch strings.Trim(spec.Path.Value, `"`) {
			case "pgregory.net/rapid":
				drawing[s.dir] = true
			case module + "internal/testkit/seeded":
				seeded[s.dir] = true
			}
		}
	}
	for dir := range drawing {
		if !seeded[dir] {
			t.Errorf("%s has property-based tests, so one of its tests must import internal/testkit/seeded", dir)
		}
	}
}

// switches matches a condition on the machine, on -short, or on a flag that is off or low.
var switches = regexp.MustCompile(`testing\.Short|runtime\.GOOS|os\.Gete?uid|Lacking\(|!\*\w|> \*\w|\*\w+ (<|== (0|""))`)

// TestNoTestIsLeftOutInSilence finds tests that print PASS although a switch has kept them from running.
func TestNoTestIsLeftOutInSilence(t *testing.T) {
	for _, s := range sources() {
		for _, f := range testFunctions(s.file) {
			for n := range ast.Preorder(f) {
				branch, ok := n.(*ast.IfStmt)
				if !ok || !leaves(branch.Body) || calls(branch.Body, "t.Skip") {
					continue
				}
				if condition := types.ExprString(branch.Cond); switches.MatchString(condition) {
					t.Errorf("%s: %s ends in silence if %s; call t.Skip with the command that runs it", s.name, f.Name, condition)
				}
			}
		}
	}
}

// leaves reports whether a block ends with a bare return, or with a jump such as continue.
func leaves(block *ast.BlockStmt) bool {
	if len(block.List) == 0 {
		return false
	}
	switch last := block.List[len(block.List)-1].(type) {
	case *ast.ReturnStmt:
		return len(last.Results) == 0
	case *ast.BranchStmt:
		return true
	}
	return false
}
