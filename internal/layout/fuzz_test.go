package layout

import (
	"go/ast"
	"strings"
	"testing"
)

// TestEveryFuzzTargetBoundsMemory: every fuzz target must measure allocations, to find decoders that trust a length in their input.
func TestEveryFuzzTargetBoundsMemory(t *testing.T) {
	targets := 0
	for _, s := range sources() {
		for _, declaration := range s.file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok || !s.test || f.Recv != nil || !strings.HasPrefix(f.Name.Name, "Fuzz") {
				continue
			}
			targets++
			if !measuresAllocations(f) {
				t.Errorf("%s: %s does not measure its allocations", s.name, f.Name.Name)
			}
		}
	}
	if targets == 0 {
		t.Error("found no fuzz target")
	}
}

func measuresAllocations(f *ast.FuncDecl) bool {
	for n := range ast.Preorder(f) {
		if id, ok := n.(*ast.Ident); ok && (id.Name == "AllocsPerRun" || id.Name == "allocation") {
			return true
		}
	}
	return false
}
