package examples

import (
	"os"
	"strings"
	"testing"
)

// TestPagesShowThePrograms: the pages must show the programs exactly, so that readers copy tested code.
func TestPagesShowThePrograms(t *testing.T) {
	for program, page := range map[string]string{
		"lock/main.go": "first-lock.md", "service/main.go": "first-service.md", "shards/main.go": "first-service.md",
	} {
		text, err := os.ReadFile("../docs/develop/" + page)
		if err != nil {
			t.Fatal(err)
		}
		code, err := os.ReadFile(program)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "\n"+string(code)+"```") {
			t.Errorf("docs/develop/%s must contain examples/%s exactly; copy the program there", page, program)
		}
	}
}
