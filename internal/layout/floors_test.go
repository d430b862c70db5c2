package layout

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// floors are the top folders from the bottom up; "" is the main package. A folder may import those on lower floors.
var floors = [][]string{
	{"wire"},
	{"internal"},
	{"tree", "zab", "election"},
	{"client", "config"},
	{"storage"},
	{"node"},
	{"backup", "migration", "balancer", "embedded"},
	{"server"},
	{"cli"},
	{"", "examples", "systemtest", "tools"},
}

// sidewaysImports are the only imports within a floor, as the importer and the imported folder.
var sidewaysImports = [][2]string{{"tree", "zab"}, {"election", "zab"}, {"tools", "systemtest"}}

func topOf(dir string) string { return strings.Split(dir, "/")[0] }

// floorOf returns the index of a package's floor, or -1.
func floorOf(dir string) int {
	return slices.IndexFunc(floors, func(floor []string) bool { return slices.Contains(floor, topOf(dir)) })
}

func TestNoImportRunsUpward(t *testing.T) {
	for _, s := range sources() {
		if s.test {
			continue
		}
		require.NotEqual(t, -1, floorOf(s.dir), "%s: add its top folder to floors", s.name)
		for _, imported := range ownImports(s) {
			from, to := topOf(s.dir), topOf(imported)
			if from != to && floorOf(to) >= floorOf(from) && !slices.Contains(sidewaysImports, [2]string{from, to}) {
				t.Errorf("%s imports %s, which is not on a lower floor", s.name, imported)
			}
			if strings.HasPrefix(s.dir, "cli/internal/serve") && slices.Contains([]string{"storage", "node", "migration", "backup"}, to) {
				t.Errorf("%s imports %s; it has only commands and flags, and package server does the work", s.name, imported)
			}
		}
	}
}

func TestTheArchitectureShowsTheFloors(t *testing.T) {
	architecture, _ := readPage(t, "docs/internals/architecture.md")
	drawn := make([][]string, len(floors)-1) // the page names the top floor in a sentence
	for _, row := range regexp.MustCompile("(?m)^[|] ([1-9]) [|] `(\\w+)` [|]").FindAllStringSubmatch(architecture, -1) {
		floor := row[1][0] - '1'
		drawn[floor] = append(drawn[floor], row[2])
	}
	assert.Equal(t, floors[:len(drawn)], drawn)
}

func TestTheArchitectureNamesPathsThatExist(t *testing.T) {
	architecture, _ := readPage(t, "docs/internals/architecture.md")
	paths := regexp.MustCompile("`([a-z]+/[\\w/.]+)`").FindAllStringSubmatch(architecture, -1)
	require.NotEmpty(t, paths)
	for _, name := range paths {
		_, err := os.Stat(path.Join(root, name[1]))
		assert.NoError(t, err)
	}
}

// The linker ignores -X for a variable that does not exist, and the program would then print another version.
func TestBuildsSetTheVariableOfTheRelease(t *testing.T) {
	for _, name := range []string{"Makefile", ".goreleaser.yaml"} {
		text, err := os.ReadFile(path.Join(root, name))
		require.NoError(t, err)
		flag := regexp.MustCompile(`-X ` + module + `(\S+)\.(\w+)=`).FindStringSubmatch(string(text))
		require.NotNil(t, flag, "%s does not set the release", name)
		source, err := os.ReadFile(path.Join(root, flag[1], "version.go"))
		require.NoError(t, err, name)
		assert.Contains(t, string(source), "\nvar "+flag[2]+" string\n", name)
	}
}
