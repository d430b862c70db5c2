package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachConditionAndTermGetsASwitch(t *testing.T) {
	const before, after = "package p\nfunc f(a, b, c bool) { if ", " {} }\n"
	file := filepath.Join(t.TempDir(), "p.go")
	require.NoError(t, os.WriteFile(file, []byte(before+"a && b || c"+after), 0o600))
	var m mutator
	text, err := m.rewrite(file)
	require.NoError(t, err)
	require.Equal(t, []string{"p.go:2: negate a && b || c", "p.go:2: drop a && b", "p.go:2: drop c", "p.go:2: drop a", "p.go:2: drop b"},
		m.mutants)
	require.Equal(t, before+"mutantNegate(0, mutantForce(1, false, mutantForce(3, true, a) && mutantForce(4, true, b)) || "+
		"mutantForce(2, false, c))"+after, text)
}
