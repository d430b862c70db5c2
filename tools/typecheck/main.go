// Command typecheck checks the types of packages for the system in $GOOS, in a fraction of the time that compiling them takes.
//
//	GOOS=darwin typecheck [-test] PACKAGE...
//
// Contract: the arguments are those of 'go list'. It checks this module's packages completely, and only the declarations of their
// dependencies. It exits with status 1 at the first error.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// listedPackage is what 'go list' says of a package.
type listedPackage struct {
	ImportPath string // for a variant that is compiled for tests, their name follows in brackets
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string // the ImportPath of each import that the source writes in another way
	Module     struct{ Main bool }
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	list := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Module"}, args...)...)
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	c := checker{
		positions: token.NewFileSet(),
		checked:   map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); { // dependencies come first
		var p listedPackage
		if err := packages.Decode(&p); err != nil {
			return fmt.Errorf("read the output of go list: %w", err)
		}
		if err := c.check(p); err != nil {
			return err
		}
	}
	return nil
}

type checker struct {
	positions *token.FileSet
	checked   map[string]*types.Package // by ImportPath
}

// check checks a package whose dependencies have been checked.
func (c checker) check(p listedPackage) error {
	generated := strings.HasSuffix(p.ImportPath, ".test")
	if generated || p.ImportPath == "unsafe" {
		return nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	config := types.Config{
		Importer:         importer{checked: c.checked, renamed: p.ImportMap},
		IgnoreFuncBodies: !p.Module.Main,
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	checked, err := config.Check(path, c.positions, files, nil)
	c.checked[p.ImportPath] = checked
	return err
}

// importer resolves the imports of one package.
type importer struct {
	checked map[string]*types.Package
	renamed map[string]string
}

// Import implements types.Importer.
func (i importer) Import(path string) (*types.Package, error) {
	if other, ok := i.renamed[path]; ok {
		path = other
	}
	return i.checked[path], nil
}
