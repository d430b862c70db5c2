package upgrades_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
)

// publicFiles are the tests and examples of the packages for Go programs.
var publicFiles = regexp.MustCompile(`^(client|embedded)/.*_test\.go$|^examples/.+/.+\.go$`)

// publicTestPattern matches a test that uses only what its package exports, and an example.
var publicTestPattern = regexp.MustCompile(`(?m)^package (\w+_test|main)$`)

// TestProgramsOfReleases runs the examples and the public tests of releases with today's packages.
func TestProgramsOfReleases(t *testing.T) {
	t.Parallel()
	top, err := filepath.Abs("../..")
	require.NoError(t, err)
	for _, version := range releases.Compared(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			overlay, packages := overlayOf(t, top, version)
			var skipped []string
			for _, d := range releases.Accepted(version, releases.Test) {
				skipped = append(skipped, d.Name)
			}
			args := []string{"test", "-overlay", overlay, "-vet=off", "-v", "-timeout", "12m", "-skip", "^(" + strings.Join(skipped, "|") + ")$"}
			cmd := exec.CommandContext(t.Context(), "go", append(args, packages...)...)
			cmd.Dir = top
			out, err := cmd.CombinedOutput()
			passed := strings.Count(string(out), "\n--- PASS")
			if err != nil || passed == 0 {
				t.Errorf("%v\n%s", err, regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`).ReplaceAll(out, nil))
			}
			t.Logf("%d tests passed", passed)
		})
	}
}

// overlayOf writes a file for 'go test -overlay' that puts a release's tests and examples in the place of today's.
func overlayOf(t *testing.T, top, version string) (file string, packages []string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		file := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		require.NoError(t, os.WriteFile(file, content, 0o644))
		return file
	}
	replace, folders := map[string]string{}, map[string]bool{}
	for name, text := range releases.Files(t, version, publicFiles) {
		if publicTestPattern.MatchString(text) {
			replace[filepath.Join(top, name)] = write(name, []byte(text))
			folders[filepath.Dir(name)] = true
		}
	}
	for folder := range folders {
		packages = append(packages, "./"+folder)
		todays, _ := filepath.Glob(filepath.Join(top, folder, "*.go")) // the pattern is valid
		for _, name := range todays {
			if filepath.Base(name) == "export_test.go" { // it gives the public tests of a release their hooks into today's code
				continue
			}
			if _, replaced := replace[name]; !replaced && publicFiles.MatchString(strings.TrimPrefix(name, top+"/")) {
				replace[name] = "" // hides it
			}
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	return write("overlay.json", text), packages
}
