package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseJUnit(t *testing.T) {
	results, err := parseJUnit("org.example.TestIt", []byte(`<testsuite>
		<testcase name="passes()"/><testcase name="isSkipped()"><skipped/></testcase>
		<testcase name="fails()"><failure message="" type="x">first line
second</failure></testcase></testsuite>`))
	if err != nil || len(results) != 3 || results[0].outcome != passing || results[1].outcome != skipping ||
		results[2].outcome != failing || results[2].message != "first line" || results[2].title() != "TestIt.fails" {
		t.Errorf("JUnit's report: %+v, %v", results, err)
	}
	results, err = parseJUnit("test_it.py", []byte(`<testsuites><testsuite><testcase name="test_error"><error message="why">x</error></testcase></testsuite></testsuites>`))
	if err != nil || len(results) != 1 || results[0].outcome != failing || results[0].message != "why" || results[0].title() != "test_it.test_error" {
		t.Errorf("pytest's report: %+v, %v", results, err)
	}
}

func TestGoResults(t *testing.T) {
	dir := t.TempDir()
	text := "=== RUN   TestIt\n    it_test.go:5: why\n--- FAIL: TestIt (0.01s)\nFAIL\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "output"), []byte(text), 0o600))
	results, err := (&goZooKeeper{}).results("TestIt", dir)
	if err != nil || len(results) != 1 || results[0].outcome != failing || results[0].message != "why" || results[0].title() != "TestIt" {
		t.Errorf("got %+v, %v", results, err)
	}
}

func TestCResults(t *testing.T) {
	for text, want := range map[string]result{
		"Zookeeper_multi::testCreate : elapsed 5 : OK\nOK (1)\n":                                                       {outcome: passing},
		"Zookeeper_multi::testCreate : assertion : elapsed 7\nTestMulti.cc:12: Assertion: equality assertion failed\n": {message: "equality assertion failed"},
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "output"), []byte(text), 0o600))
		want.group, want.test = "Zookeeper_multi::testCreate", "Zookeeper_multi::testCreate"
		if results, err := (&cClient{}).results(want.group, dir); err != nil || len(results) != 1 || results[0] != want {
			t.Errorf("got %+v, %v", results, err)
		}
	}
}

func TestReportFailsIfNoTestHasPassed(t *testing.T) {
	for name, results := range map[string][]result{
		"no test has run":         nil,
		"all are skipped":         {{group: "a.B", outcome: skipping}},
		"all fail with ZooKeeper": {{group: "a.B", outcome: failing, alsoZooKeeper: true}},
	} {
		var out strings.Builder
		if report(&out, "suite 1", results, "") {
			t.Errorf("%s, but the suite has passed: %s", name, out.String())
		}
	}
}

func TestReport(t *testing.T) {
	results := []result{{group: "a.B", test: "c()", outcome: passing, repeated: true}, {group: "a.B", test: "d()", alsoZooKeeper: true}, {group: "a.B", test: "e()"}}
	for page, explained := range map[string]bool{"": false, "| `B.e` | why |": true} {
		var out strings.Builder
		if report(&out, "suite 1", results, page) != explained || !strings.Contains(out.String(), "1 passed (1 of them only when repeated), 1 failed with ZooKeeper") {
			t.Errorf("page %q: %s", page, out.String())
		}
	}
}
