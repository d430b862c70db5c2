package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const scripts = "../test_scripts"

// TestScripts runs every script of test_scripts/inputs against a tree of its own. test_scripts/expected has
// what it prints, and how it ends.
func TestScripts(t *testing.T) {
	inputs, err := filepath.Glob(filepath.Join(scripts, "inputs", "*.txt"))
	if err != nil || len(inputs) == 0 {
		t.Fatalf("got scripts %v, %v, want some", inputs, err)
	}
	for _, in := range inputs {
		name := strings.TrimSuffix(filepath.Base(in), ".txt")
		t.Run(name, func(t *testing.T) {
			status, stdout, stderr := run(readFile(t, in), "cli", cleanAddress(t))
			got := fmt.Sprintf("%s-- errors:\n%s-- exit status %d\n", stdout, stderr, status)
			if want := readFile(t, filepath.Join(scripts, "expected", name+".txt")); got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(b)
}
