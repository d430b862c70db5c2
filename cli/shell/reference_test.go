package shell

import (
	"os"
	"strings"
	"testing"
)

func TestReferenceListsEveryCommand(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/shell.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range commands() {
		usage := strings.TrimSpace(c.name + " " + c.args)
		row := "| `" + strings.ReplaceAll(usage, "|", `\|`) + "` | " + c.short + " |\n"
		if !strings.Contains(string(page), row) {
			t.Errorf("docs/reference/shell.md lacks the row %s", row)
		}
	}
}
