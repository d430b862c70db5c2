package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// folderWith returns a new folder with these files, by their names.
func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
	}
	return folder
}

// mutate returns the mutants of a source file, and its text with their switches.
func mutate(t *testing.T, source string) ([]mutant, string) {
	t.Helper()
	var m mutator
	text, err := m.rewrite(filepath.Join(folderWith(t, map[string]string{"p.go": source}), "p.go"))
	require.NoError(t, err)
	return m.mutants, text
}

func TestEachConditionAndTermGetsASwitch(t *testing.T) {
	const before, after = "package p\nfunc f(a, b, c bool) { if ", " {} }\n"
	mutants, text := mutate(t, before+"a && b || c"+after)
	require.Equal(t, []mutant{
		{name: "f: negate a && b || c", position: "p.go:2"},
		{name: "f: drop a && b", position: "p.go:2"},
		{name: "f: drop c", position: "p.go:2"},
		{name: "f: drop a", position: "p.go:2"},
		{name: "f: drop b", position: "p.go:2"},
	}, mutants)
	require.Equal(t, before+"mutantNegate(0, mutantForce(1, false, mutantForce(3, true, a) && mutantForce(4, true, b)) || "+
		"mutantForce(2, false, c))"+after, text)
}

func TestNamesAreUniqueAndAssertionsAreMarked(t *testing.T) {
	mutants, _ := mutate(t, `package p
func (c *Core) auditLinks() { for a {} }
func (c *Core) step() {
	invariant.Assert(a || b, "")
	for a {}
	for a {}
}`)
	require.Equal(t, []mutant{
		{name: "Core.auditLinks: negate a", position: "p.go:2", assertion: true},
		{name: "Core.step: drop a", position: "p.go:4", assertion: true},
		{name: "Core.step: drop b", position: "p.go:4", assertion: true},
		{name: "Core.step: negate a", position: "p.go:5"},
		{name: "Core.step: negate a #2", position: "p.go:6"},
	}, mutants)
}

func TestCheckFailsUnlessEveryMutantIsAccountedFor(t *testing.T) {
	const survivor = "positive: drop n != 0\n"
	for name, test := range map[string]struct{ list, printed, failure string }{
		"listed":         {list: "# n > 0 implies it.\n" + survivor, printed: "2 mutants: map[listed:1 noticed:1]"},
		"not listed":     {printed: "survived: p.go:2: " + survivor, failure: "not accounted for"},
		"wrongly listed": {list: "# No.\n" + survivor + "positive: drop n > 0", printed: "disproved: p.go:2", failure: "not accounted for"},
		"no reason":      {list: "# A heading.\n\n" + survivor, failure: ":3: begin this paragraph with a reason"},
		"outdated":       {list: "# Formerly.\nnegative: drop n != 0", failure: ":2: the package has no mutant"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := folderWith(t, map[string]string{
				"go.mod":    "module p\ngo 1.27\n",
				"p.go":      "package p\nfunc positive(n int) bool { return n != 0 && n > 0 }\n",
				"p_test.go": "package p\nimport \"testing\"\nfunc TestP(t *testing.T) { if positive(-1) || positive(0) { t.Fail() } }\n",
				listFile:    test.list,
			})
			all, none := regexp.MustCompile(""), regexp.MustCompile("^$")
			var out strings.Builder
			err := run(options{folders: []string{folder}, files: all, run: all, skip: none, perMutant: time.Minute, check: true}, &out)
			require.Contains(t, out.String(), test.printed)
			if test.failure == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, test.failure)
			}
		})
	}
}
