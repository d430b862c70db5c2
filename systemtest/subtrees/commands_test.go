package subtrees

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/wire"
)

// use is a command, or a route of the page, with its checks.
type use struct {
	name string
	run  func(*trial)
	// writesInSteps is set if it goes on after a write whose answer was lost. The others only read,
	// or report the unknown outcome of their one transaction.
	writesInSteps bool
	// readsNothing is set if zabkeeper does it in one request.
	readsNothing bool
	// noChroot is set if it takes full paths only.
	noChroot bool
	// onlyZabkeeper is set if it is for the cluster's operators.
	onlyZabkeeper bool
}

var uses = []use{
	{name: "ls", run: listAll},
	{name: "ls with values", run: listValues},
	{name: "tree", run: showTree},
	{name: "find", run: findData},
	{name: "du", run: showSizes},
	{name: "watch", run: watchAll},
	{name: "export", run: exportAll},
	{name: "diff", run: compareWithCopy},
	{name: "import", run: importCopy, writesInSteps: true},
	{name: "import of a secret into an open znode", run: importOverOpenZnodes},
	{name: "import of a whole file", run: applyFile, writesInSteps: true},
	{name: "cp", run: copyAll, writesInSteps: true},
	{name: "cp of the readable part", run: copyReadable, writesInSteps: true},
	{name: "mv", run: moveData},
	{name: "mv of what takes no children", run: moveFrozen},
	{name: "setAcl", run: protectAll, writesInSteps: true},
	{name: "deleteall", run: deleteAtOnce, readsNothing: true},
	{name: "deleteall in one batch", run: deleteQuietPart, writesInSteps: true},
	{name: "deleteall in batches", run: deleteInBatches, writesInSteps: true},
	{name: "edit", run: editReplaced},
	{name: "setquota", run: nestQuotas, noChroot: true},
	{name: "backup restore", run: restoreSubtree, noChroot: true, onlyZabkeeper: true, writesInSteps: true},
	{name: "page exports", run: exportOnPage, noChroot: true},
	{name: "page searches", run: searchOnPage, noChroot: true},
	{name: "page imports", run: importOnPage, noChroot: true},
	{name: "page deletes", run: deleteOnPage, noChroot: true},
	{name: "page edits", run: editOnPage, noChroot: true},
}

func (u use) appliesTo(c condition, s *server) bool {
	switch {
	case u.noChroot && c.chroot, u.onlyZabkeeper && s.isZooKeeper:
		return false
	case c.restartsAt(wire.OpMulti):
		return u.writesInSteps
	case c.restartsAt(wire.OpGetData):
		return !u.readsNothing || s.isZooKeeper
	}
	return true
}

func TestLivedInTree(t *testing.T) { useInAllConditions(t, false) }

func TestLivedInTreeOnZooKeeper(t *testing.T) { useInAllConditions(t, true) }

func useInAllConditions(t *testing.T, onZooKeeper bool) {
	for _, c := range conditions {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t, onZooKeeper)
			for i, u := range uses {
				if !u.appliesTo(c, s) {
					continue
				}
				t.Run(u.name, func(t *testing.T) {
					tr := newTrial(t, s, c, i)
					u.run(tr)
					if c.restartAt != nil {
						assert.Equal(t, 1, tr.restarts, "restarts")
					}
				})
			}
		})
	}
}
