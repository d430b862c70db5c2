package layout

import (
	"go/ast"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

const printedAddressesFile = "internal/layout/testdata/printed_addresses.txt"

// pageAddress matches a page of the manual, with or without the anchor of a heading.
var pageAddress = regexp.MustCompile(`docs/[a-z/-]+\.md(#[a-z0-9-]+)?`)

func printedAddresses(t *testing.T) []string {
	t.Helper()
	list, err := os.ReadFile(path.Join(root, printedAddressesFile))
	require.NoError(t, err)
	addresses := pageAddress.FindAllString(string(list), -1)
	require.NotEmpty(t, addresses)
	return addresses
}

// TestPrintedAddressesStay: an operator who follows a message or an alert of a released version finds its page and heading.
func TestPrintedAddressesStay(t *testing.T) {
	for _, address := range printedAddresses(t) {
		page, anchor, _ := strings.Cut(address, "#")
		if _, anchors := readPage(t, page); anchor != "" && !slices.Contains(anchors, anchor) {
			t.Errorf("%s has no heading for #%s, which released versions print; restore that heading", page, anchor)
		}
	}
}

// TestPrintedAddressesAreListed keeps the list complete, so that it still protects an address after its message has changed.
func TestPrintedAddressesAreListed(t *testing.T) {
	listed := printedAddresses(t)
	check := func(where, text string) {
		for _, address := range pageAddress.FindAllString(text, -1) {
			if !slices.Contains(listed, address) {
				t.Errorf("%s names %s; add that to %s", where, address, printedAddressesFile)
			}
		}
	}
	// Alerts have the addresses of their codes, as TestAlertsSayWhatStatusSays checks.
	for _, entry := range diagnosis.Catalogue {
		check("the code "+string(entry.Code), entry.Guide())
	}
	templates, err := filepath.Glob(root + "/packaging/kubernetes/chart/templates/*")
	require.NoError(t, err)
	require.NotEmpty(t, templates)
	for _, name := range templates {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		check(name, string(text))
	}
	for _, s := range sources() {
		top, _, _ := strings.Cut(s.dir, "/")
		if s.test || top == "tools" || top == "systemtest" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok {
				check(s.name, literal.Value)
			}
			return true
		})
	}
}
