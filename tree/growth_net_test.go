package tree

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestEnlargesAgreesWithApply generates random multis over a few paths, so that their steps affect each other. Enlarges must
// report every multi that enlarges the tree. It may wrongly report only a few others, which have recursive deletions.
func TestEnlargesAgreesWithApply(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	paths := []string{"/a", "/b", "/a/c", "/a/d", "/b/c", "/a/c/e"}
	randomStep := func() subOp {
		path := paths[random.IntN(len(paths))]
		data := strings.Repeat("x", []int{0, 10, 300, 5000}[random.IntN(4)])
		switch random.IntN(8) {
		case 0, 1, 2:
			return subOp{wire.OpCreate, createBody(path, data, 0, openACL)}
		case 3, 4:
			return subOp{wire.OpSetData, setBody(path, data, -1)}
		case 5, 6:
			return subOp{wire.OpDelete, pathVersion(path, -1)}
		}
		return subOp{wire.OpDeleteRecursive, (&wire.DeleteRecursiveRequest{Path: []byte(path), Version: -1}).Append(nil)}
	}
	f := newFixture(t)
	f.mustCreate("/keeps-the-acl", "", 0)
	admitted, falseAlarms := 0, 0
	for round := range 20_000 {
		steps := make([]subOp, 1+random.IntN(5))
		for i := range steps {
			steps[i] = randomStep()
		}
		body := multiBody(steps...)
		txn := f.transaction(OpMulti, body)
		enlarges := f.tree.Enlarges(&txn)
		f.apply(OpMulti, body)
		switch {
		case f.res.Failed():
		case f.res.Grown > 0 && !enlarges:
			t.Fatalf("round %d: the tree grew by %d bytes: %.300q", round, f.res.Grown, body)
		case f.res.Grown <= 0 && enlarges:
			falseAlarms++
		case f.res.Grown <= 0 && len(steps) > 1:
			admitted++
		}
	}
	if admitted < 200 || falseAlarms > admitted/20 {
		t.Errorf("of the multis that did not enlarge the tree, %d were admitted, and %d were not", admitted, falseAlarms)
	}
}

// A znode takes more memory from its first child on, also if an earlier one of its name had children.
func TestEnlargesCountsAParentThatIsCreatedAgain(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/a", "", 0)
	f.mustCreate("/a/b", "", 0)
	body := multiBody(subOp{wire.OpDelete, pathVersion("/a/b", -1)}, subOp{wire.OpDelete, pathVersion("/a", -1)},
		subOp{wire.OpCreate, createBody("/a", "", 0, openACL)}, subOp{wire.OpCreate, createBody("/a/b", "x", 0, openACL)})
	txn := f.transaction(OpMulti, body)
	if !f.tree.Enlarges(&txn) {
		t.Error("a multi that adds a byte enlarges nothing")
	}
}
