package tree

import (
	"fmt"
	"testing"
)

func TestReapScanHasBoundedSteps(t *testing.T) {
	f := newFixture(t)
	const count = 3 * reapScanBlocks * blockNodes
	for i := range count {
		f.apply(OpCreateContainer, createBody(fmt.Sprint("/c", i), "", 4, openACL))
	}
	found := map[string]bool{}
	var s ReapScan
	for first := true; first || s.Running(); first = false {
		paths := s.Step(f.tree, f.nowMs+100, 1)
		if len(paths) > reapScanBlocks*blockNodes {
			t.Fatalf("one step has found %d nodes", len(paths))
		}
		for _, path := range paths {
			found[path] = true
			f.delete(path, -1) // releases blocks during the scan
		}
	}
	if len(found) != count || f.tree.reapable != 0 {
		t.Errorf("found %d of %d containers, and %d are left", len(found), count, f.tree.reapable)
	}
}
