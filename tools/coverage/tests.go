package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// coveringTest is a test that covers a feature.
type coveringTest struct{ id, test string }

// found is the result of a search through the module's tests.
type found struct {
	covering  []coveringTest
	unbounded []string // fuzz targets that do not measure their allocations
}

// declaration is a top-level declaration in a package's tests.
type declaration struct {
	name     string
	doc      string
	test     bool
	mentions map[string]bool
	rows     []string
}

// findTests parses all tests of the module.
func findTests(root string) (*found, error) {
	packages := map[string][]*declaration{}
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(p, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), p, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		dir, err := filepath.Rel(root, filepath.Dir(p))
		if err != nil {
			return err
		}
		dir = filepath.ToSlash(dir)
		packages[dir] = append(packages[dir], declarations(file)...)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("coverage: %w", err)
	}
	out := &found{}
	var problems []error
	for dir, all := range packages {
		for _, d := range all {
			problems = append(problems, out.add(dir, d, all))
		}
	}
	return out, errors.Join(problems...)
}

func declarations(file *ast.File) []*declaration {
	var out []*declaration
	for _, d := range file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			test := strings.HasPrefix(d.Name.Name, "Test") || strings.HasPrefix(d.Name.Name, "Fuzz")
			out = append(out, newDeclaration(d.Name.Name, d.Doc.Text(), test && d.Recv == nil, d))
		case *ast.GenDecl:
			for _, s := range d.Specs {
				if v, ok := s.(*ast.ValueSpec); ok {
					out = append(out, newDeclaration(v.Names[0].Name, "", false, v))
				}
			}
		}
	}
	return out
}

func newDeclaration(name, doc string, test bool, node ast.Node) *declaration {
	d := &declaration{name: name, doc: doc, test: test, mentions: map[string]bool{}}
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			d.mentions[n.Name] = true
		case *ast.CompositeLit:
			d.rows = append(d.rows, rowNames(n)...)
		}
		return true
	})
	return d
}

// rowNames returns the names of the rows in a []row literal.
func rowNames(list *ast.CompositeLit) []string {
	array, ok := list.Type.(*ast.ArrayType)
	if !ok {
		return nil
	}
	if element, ok := array.Elt.(*ast.Ident); !ok || element.Name != "row" {
		return nil
	}
	var names []string
	for _, e := range list.Elts {
		if r, ok := e.(*ast.CompositeLit); ok && len(r.Elts) > 0 {
			value := r.Elts[0]
			if pair, ok := value.(*ast.KeyValueExpr); ok {
				value = pair.Value
			}
			if literal, ok := value.(*ast.BasicLit); ok {
				if name, err := strconv.Unquote(literal.Value); err == nil {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// add records which features a declaration covers.
func (f *found) add(dir string, decl *declaration, all []*declaration) error {
	if len(decl.rows) > 0 {
		runners := testsUsing(decl, all)
		if len(runners) == 0 {
			return fmt.Errorf("%w: no test in %s runs the rows of %s", errFeatures, dir, decl.name)
		}
		for _, name := range decl.rows {
			id := featureID.FindString(name)
			if id == "" {
				continue
			}
			for _, r := range runners {
				f.covering = append(f.covering, coveringTest{id, path.Join(dir, r) + " " + name})
			}
		}
	}
	for line := range strings.Lines(decl.doc) {
		ids, ok := strings.CutPrefix(strings.TrimSpace(line), "covers: ")
		if !ok {
			continue
		}
		if !decl.test {
			return fmt.Errorf("%w: %s in %s covers %s but is not a test", errFeatures, decl.name, dir, ids)
		}
		for id := range strings.SplitSeq(ids, ",") {
			f.covering = append(f.covering, coveringTest{strings.TrimSpace(id), path.Join(dir, decl.name)})
		}
	}
	if decl.test && strings.HasPrefix(decl.name, "Fuzz") && !decl.mentions["AllocsPerRun"] && !decl.mentions["allocation"] {
		f.unbounded = append(f.unbounded, path.Join(dir, decl.name))
	}
	return nil
}

// testsUsing returns the tests that use d, directly or through other declarations.
func testsUsing(d *declaration, all []*declaration) []string {
	reached := map[string]bool{d.name: true}
	queue := []string{d.name}
	var tests []string
	for len(queue) > 0 {
		name := queue[0]
		queue = queue[1:]
		for _, other := range all {
			if reached[other.name] || !other.mentions[name] {
				continue
			}
			reached[other.name] = true
			if other.test {
				tests = append(tests, other.name)
			} else {
				queue = append(queue, other.name)
			}
		}
	}
	slices.Sort(tests)
	return tests
}
