package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCoverageIsCurrent: the page must match the tests.
func TestCoverageIsCurrent(t *testing.T) {
	root := filepath.Join("..", "..")
	features, err := covered(root)
	require.NoError(t, err)
	want, err := page(features)
	require.NoError(t, err)
	got, err := os.ReadFile(filepath.Join(root, pageFile))
	require.NoError(t, err)
	if !bytes.Equal(got, want) {
		t.Errorf("%s is out of date: run 'make coverage'", pageFile)
	}
}

// TestEveryFuzzTargetBoundsMemory: every fuzz target must measure allocations, to find decoders that trust a
// length in their input.
func TestEveryFuzzTargetBoundsMemory(t *testing.T) {
	found, err := findTests(filepath.Join("..", ".."))
	require.NoError(t, err)
	if len(found.unbounded) > 0 {
		t.Errorf("%q do not measure their allocations", found.unbounded)
	}
}

func module(t *testing.T, test string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "x_test.go"), []byte("package x\n"+test), 0o644))
	return dir
}

func TestFindTests(t *testing.T) {
	found, err := findTests(module(t, `
var limitRows = []row{{"L02", "", check}, {id: "L03b"}, {"other", "", nil}}

func all() []row { return limitRows }

func TestLimits(t *testing.T) { run(all()) }

// TestKill kills.
//
// covers: O05, O07
func TestKill(t *testing.T) {}

func FuzzX(f *testing.F) { allocation.Bytes(nil) }

func FuzzY(f *testing.F) {}
`))
	require.NoError(t, err)
	want := map[coveringTest]bool{{"L02", "TestLimits L02"}: true, {"L03", "TestLimits L03b"}: true,
		{"O05", "TestKill"}: true, {"O07", "TestKill"}: true}
	if len(found.covering) != len(want) {
		t.Errorf("got %v, want %v", found.covering, want)
	}
	for _, s := range found.covering {
		if !want[s] {
			t.Errorf("got %v", s)
		}
	}
	if len(found.unbounded) != 1 || found.unbounded[0] != "FuzzY" {
		t.Errorf("fuzz targets without a bound: %q", found.unbounded)
	}
	features, err := readFeatures("L02 | a\nL03 | b\nO05 | d\nO07 | e\nR01 | f\n")
	if err != nil || assign(features, found) != nil {
		t.Fatal(err)
	}
	for i, want := range []int{1, 1, 1, 1, 0} {
		if got := len(features[i].tests); got != want {
			t.Errorf("%s: %d tests, want %d", features[i].id, got, want)
		}
	}
	for text, want := range map[string]string{
		"## X\nL02, O05 | what | why | so": "**what**\nwhy\nso\n",
		"R01 | what | why | so":            `"R01" is not a feature with tests`,
		"L02 | what | why":                 "does not have four parts",
	} {
		got, err := differences(text, features)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestWrongCoversCommentsAreRefused(t *testing.T) {
	for test, want := range map[string]string{
		`var lost = []row{{"L02", "", nil}}`:                      "no test in . runs the rows of lost",
		"// covers: O05\nfunc helper() {}":                        "helper in . covers O05 but is not a test",
		"// TestX\n//\n// covers: Z99\nfunc TestX(*testing.T) {}": "TestX names Z99",
	} {
		found, err := findTests(module(t, test))
		if err == nil {
			err = assign(nil, found)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", test, err, want)
		}
	}
	for _, text := range []string{"L02", "X | y", "L02 | a | b", "L02 | a\nL02 | b"} {
		if _, err := readFeatures(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
