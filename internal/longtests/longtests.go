// Package longtests keeps a plain 'go test ./...' quick, and independent of the machine. Only tests import it.
//
// Contract: a long test runs if -run selects it, or if ZABKEEPER_TESTS is set. In all other cases the test is skipped,
// with a message that says how to run it.
package longtests

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

func areWanted() bool {
	return os.Getenv("ZABKEEPER_TESTS") != "" || isSet("test.run") || isSet("test.list")
}

func isSet(name string) bool { return flag.Lookup(name).Value.String() != "" }

// Mark marks a unit test that computes for seconds. It must be the test's first statement, where tools/steps.sh looks for it.
func Mark(t *testing.T) {
	t.Helper()
	if !areWanted() {
		t.Skipf("a long test; run it with 'go test -run %s' in its folder", t.Name())
	}
}

// MarkPackage marks all tests of a package. TestMain calls it after it has set the defaults of flags. If the tests are not wanted,
// it ends the process, and 'go test' reports "no tests to run".
func MarkPackage(m *testing.M) {
	flag.Parse()
	if areWanted() {
		return
	}
	fmt.Fprintln(os.Stderr, "skipped the system tests of this package; run them with 'go test -timeout 30m -run .' in its folder")
	_ = flag.Set("test.run", "^$") // package testing defines the flag
	os.Exit(m.Run())
}
