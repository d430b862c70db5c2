// Package releases lets tests compare today's code with the released versions. It provides their programs, packages and
// files, and the one list of accepted differences between the last one and today's code.
//
// Contract: tests run in a folder of systemtest, in a clone with its history. Each release is built once, in bin/releases.
package releases

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const builder = "../upgrades/build_release.sh"

// released matches the rows of the changelog's table that name a commit.
var released = regexp.MustCompile(`(?m)^\| (\S+) \| [0-9a-f]{7,} \|`)

// All returns the versions of all releases, the latest first. With -short, it returns only the latest, so that a further release adds
// nothing to the quick checks.
func All(t testing.TB) []string {
	t.Helper()
	return shortened(listed(t))
}

// Before is like All, but returns only the releases that are older than the given version.
func Before(t testing.TB, version string) []string {
	t.Helper()
	versions := listed(t)
	require.Contains(t, versions, version)
	return shortened(versions[slices.Index(versions, version)+1:])
}

func listed(t testing.TB) (versions []string) {
	t.Helper()
	text, err := os.ReadFile("../../CHANGELOG.md")
	require.NoError(t, err)
	for _, row := range released.FindAllStringSubmatch(string(text), -1) {
		versions = append(versions, row[1])
	}
	require.NotEmpty(t, versions, "the table in CHANGELOG.md names no commit")
	return versions
}

func shortened(versions []string) []string {
	if testing.Short() {
		return versions[:1]
	}
	return versions
}

// Last returns the version of the latest release, the only one whose scripts, programs and pages are compared with today's code.
func Last(t testing.TB) string {
	t.Helper()
	return All(t)[0]
}

// build returns the path of a version's program, package or source. Under 'make test' it skips the calling test, because that
// target must also work in a source archive without git.
func build(t testing.TB, version, kind string) string {
	t.Helper()
	shallow, err := exec.Command("git", "rev-parse", "--is-shallow-repository").Output()
	processes.Need(t, "git with the project's history", err == nil && string(shallow) == "false\n")
	return processes.Prepared(t, builder, version, kind)
}

// Program returns the path of a version's program.
func Program(t testing.TB, version string) string {
	t.Helper()
	return build(t, version, "program")
}

// Package returns the path of a version's Debian package.
func Package(t testing.TB, version string) string {
	t.Helper()
	return build(t, version, "package")
}

// Files returns the contents of those files of a version whose paths match.
func Files(t testing.TB, version string, paths *regexp.Regexp) map[string]string {
	t.Helper()
	f, err := os.Open(build(t, version, "source"))
	require.NoError(t, err)
	defer f.Close() //nolint:errcheck // only read
	files := map[string]string{}
	for archive := tar.NewReader(f); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		require.NoError(t, err)
		if !paths.MatchString(entry.Name) {
			continue
		}
		content, err := io.ReadAll(archive)
		require.NoError(t, err)
		files[entry.Name] = string(content)
	}
}
