package datadir

import (
	"fmt"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// RestoringDir is a subdirectory that exists in a data directory from the beginning of a restore until it succeeds. The
// restore keeps its working files there.
const RestoringDir = "restoring"

// CheckNoUnfinishedRestore returns an error if a restore into dir has begun, and has not finished. No server may start in such a
// directory, because servers that lack the restored data would bootstrap a cluster with an empty tree.
func CheckNoUnfinishedRestore(fsys vfs.FS, dir string) error {
	if names, _ := fsys.List(dir); !slices.Contains(names, RestoringDir) { // if dir is unreadable, a later step reports that
		return nil
	}
	// The operator creates the mark, so it can also be beside data that was never moved aside, or was put back.
	metas, _ := (&Dir{fs: fsys, dir: dir}).readMetaSlots() // the advice below also fits an unreadable file
	if slices.ContainsFunc(metas, func(m Meta) bool { return m.Boots > 0 }) {
		return fmt.Errorf("%s is marked for a restore, but still has the data of a server. To continue with that data, "+
			"delete the folder %s. Before you replace it, see %s",
			dir, path.Join(dir, RestoringDir), remedy.Procedure)
	}
	return fmt.Errorf("a restore into %s has not finished, and without it the servers could found a cluster with an empty tree; "+
		"wait for 'zabkeeper backup restore --data', or run it again. %s", dir, AbortRestoreAdvice(dir))
}

// AbortRestoreAdvice returns advice for an error message: when and how to start a server whose restore has not finished.
func AbortRestoreAdvice(dir string) string {
	return "Only if the other servers still serve clients, or you want an empty tree, delete the folder " +
		path.Join(dir, RestoringDir) + " to give the restore up"
}
