// Package longtests keeps a plain 'go test ./...' quick, and independent of the machine. Only tests import it.
//
// Contract: a test that -run selects always runs. Otherwise a long unit test runs only in the full tier of CI, and a system test only
// if ZABKEEPER_TESTS is set. A skipped test says how to run it.
package longtests

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

func isSelected() bool { return isSet("test.run") || isSet("test.list") }

func isSet(name string) bool { return flag.Lookup(name).Value.String() != "" }

// RaceDetectorRuns reports whether the test was built with -race.
func RaceDetectorRuns() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// Mark marks a unit test that computes for seconds, in one goroutine.
func Mark(t *testing.T) {
	t.Helper()
	MarkConcurrent(t)
	SkipUnderRace(t)
}

// MarkConcurrent is Mark for a test that the race detector should see too.
func MarkConcurrent(t *testing.T) {
	t.Helper()
	if isFullTier := os.Getenv("ZABKEEPER_TESTS") == "all" && !testing.Short(); !isFullTier && !isSelected() {
		t.Skipf("a long test; run it with 'go test -run %s' in its folder", t.Name())
	}
}

// SkipUnderRace marks a test that the race detector would make far too slow, and in which it could find nothing.
func SkipUnderRace(t *testing.T) {
	t.Helper()
	if RaceDetectorRuns() && !isSelected() {
		t.Skipf("too slow with the race detector; run it with 'go test -race -run %s' in its folder", t.Name())
	}
}

// MarkPackage marks all tests of a package. TestMain calls it after it has set the defaults of flags. If the tests are not wanted,
// it ends the process, and 'go test' reports "no tests to run".
func MarkPackage(m *testing.M) {
	flag.Parse()
	if isSelected() || os.Getenv("ZABKEEPER_TESTS") != "" {
		return
	}
	fmt.Fprintln(os.Stderr, "skipped the system tests of this package; run them with 'go test -timeout 30m -run .' in its folder")
	_ = flag.Set("test.run", "^$") // package testing defines the flag
	os.Exit(m.Run())
}
