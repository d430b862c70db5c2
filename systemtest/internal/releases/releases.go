// Package releases gives tests the released versions as an oracle: their programs, packages and files, and the one list of differences
// between them and today's code that are accepted.
//
// Contract: tests run in a folder of systemtest, in a clone with its history. Each release is built once, in bin/releases.
package releases

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"regexp"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const builder = "../upgrades/build_release.sh"

// released matches the rows of the changelog's table that name a commit.
var released = regexp.MustCompile(`(?m)^\| (\S+) \| [0-9a-f]{7,} \|`)

// LastTwo returns the versions of the last two releases, the later one first.
func LastTwo(t testing.TB) []string {
	t.Helper()
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := released.FindAllStringSubmatch(string(text), 2)
	if len(rows) < 2 {
		t.Fatal("the table in CHANGELOG.md does not name two commits")
	}
	return []string{rows[0][1], rows[1][1]}
}

// Program returns the path of a version's program.
func Program(t testing.TB, version string) string {
	t.Helper()
	return processes.Prepared(t, builder, version)
}

// Package returns the path of a version's Debian package.
func Package(t testing.TB, version string) string {
	t.Helper()
	return processes.Prepared(t, builder, version, "package")
}

// Files returns the contents of those files of a version whose paths match.
func Files(t testing.TB, version string, paths *regexp.Regexp) map[string]string {
	t.Helper()
	f, err := os.Open(processes.Prepared(t, builder, version, "source"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close() //nolint:errcheck // only read
	files := map[string]string{}
	for archive := tar.NewReader(f); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if !paths.MatchString(entry.Name) {
			continue
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name] = string(content)
	}
}
