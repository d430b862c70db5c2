package layout

import (
	"slices"
	"strings"
	"testing"
)

// groups are the folders of internal that collect packages by subject, from the bottom up. docs/internals/architecture.md lists them.
var groups = []string{"system", "files", "network", "protocol", "security", "sidecar", "settings", "diagnostics", "testkit"}

// ungrouped are the other entries of internal, which are below all groups. The tests of earlier releases import longtests, parallel
// and process, so those cannot move.
var ungrouped = []string{"clock", "invariant", "layout", "longtests", "parallel", "process", "reuse", "wait"}

// entryOf returns the entry of the top folder internal that holds a package.
func entryOf(dir string) (entry string, isShared bool) {
	below, isShared := strings.CutPrefix(dir, "internal/")
	entry, _, _ = strings.Cut(below, "/")
	return entry, isShared
}

// ownImports returns the packages of this module that a file imports.
func ownImports(s source) (dirs []string) {
	for _, spec := range s.file.Imports {
		if dir, isOwn := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); isOwn {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func TestGroupsImportInOneDirection(t *testing.T) {
	for _, s := range sources() {
		entry, isShared := entryOf(s.dir)
		if !isShared || s.test {
			continue
		}
		if !slices.Contains(groups, entry) && !slices.Contains(ungrouped, entry) {
			t.Errorf("%s is in no group; move it into the one for its subject", s.dir)
		}
		for _, imported := range ownImports(s) {
			other, isShared := entryOf(imported)
			if isShared && slices.Index(groups, other) > slices.Index(groups, entry) {
				t.Errorf("%s imports %s, whose group is above it", s.name, imported)
			}
		}
	}
}
