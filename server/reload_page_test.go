package server

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestManualSaysWhichSettingsAReloadApplies(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/settings.md")
	require.NoError(t, err)
	var keys []string
	for entry := range strings.SplitSeq(string(page), "\n### `") {
		if key, text, _ := strings.Cut(entry, "`"); strings.Contains(text, "A reload applies it.") {
			keys = append(keys, key)
		}
	}
	require.ElementsMatch(t, slices.Concat(policyKeys, []string{"log.level", "include"}), keys,
		"correct reloadedKeys in config/reference_page_test.go")
}
