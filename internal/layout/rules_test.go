package layout

import (
	"fmt"
	"go/ast"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const ruleName = `[a-z]+(?:-[a-z]+)+`

var (
	// A section of docs/internals/rules.md: the rule's name, one paragraph, and its guards.
	ruleSection = regexp.MustCompile(`(?m)^### (` + ruleName + `)\n\n(?:.+\n)+\n\*Guard:\* (.+)$`)
	// One rule, or several with commas or "and" between them.
	citedRules    = regexp.MustCompile(`\b[Rr]ule (` + ruleName + `)|\b[Rr]ules (` + ruleName + `(?:(?:,| and) ` + ruleName + `)*)`)
	citedDecision = regexp.MustCompile(`\(decision\s([0-9]+)`)
	// A letter and a number, which readers cannot look up.
	ruleCode = regexp.MustCompile(`\((?:rules? )?[A-Z]{1,2}[0-9]{1,2}[a-z]?\b[^)]*\)|^[A-Z][0-9]{1,2}\b[^:.]{0,20}:`)
	mutant   = regexp.MustCompile(`^[A-Z][0-9]+[a-z]?$`)
	// The word that tells readers what the codes after it are.
	mutantLabel = regexp.MustCompile(`\bmutants? `)
)

// definedRules returns the guards of each rule in docs/internals/rules.md.
func definedRules(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile(root + "/docs/internals/rules.md")
	require.NoError(t, err)
	rules := map[string][]string{}
	for _, section := range ruleSection.FindAllStringSubmatch(string(page), -1) {
		if rules[section[1]] != nil {
			t.Errorf("docs/internals/rules.md defines the rule %s twice", section[1])
		}
		rules[section[1]] = strings.Split(mutantLabel.ReplaceAllString(section[2], ""), ", ")
	}
	if headings := strings.Count(string(page), "\n### "); len(rules) != headings || strings.Contains(string(page), "\n| `") {
		t.Fatalf("docs/internals/rules.md: %d of %d rules have a heading, one paragraph and a guard; a table must not define one",
			len(rules), headings)
	}
	return rules
}

func TestCommentsCiteDefinedRules(t *testing.T) {
	rules := definedRules(t)
	for _, s := range sources() {
		for _, comment := range s.file.Comments {
			text := strings.Join(strings.Fields(comment.Text()), " ")
			for _, cited := range citedRules.FindAllString(text, -1) {
				for _, name := range regexp.MustCompile(ruleName).FindAllString(cited, -1) {
					if rules[name] == nil {
						t.Errorf("%s: docs/internals/rules.md defines no rule %s", s.fset.Position(comment.Pos()), name)
					}
				}
			}
			if code := ruleCode.FindString(text); code != "" {
				t.Errorf("%s: %q is a code; cite a rule of docs/internals/rules.md by its name", s.fset.Position(comment.Pos()), code)
			}
		}
	}
}

// TestCommentsCiteDecisions: a comment may leave a long reason to a record, as in "(decision 8)".
func TestCommentsCiteDecisions(t *testing.T) {
	for _, s := range sources() {
		for _, comment := range s.file.Comments {
			for _, cited := range citedDecision.FindAllStringSubmatch(comment.Text(), -1) {
				number, _ := strconv.Atoi(cited[1])
				if found, _ := fs.Glob(os.DirFS(root), fmt.Sprintf("docs/decisions/%04d-*.md", number)); len(found) != 1 {
					t.Errorf("%s: docs/decisions has %d records with the number %d", s.fset.Position(comment.Pos()), len(found), number)
				}
			}
		}
	}
}

// TestRulesNameTheirGuards keeps docs/internals/rules.md true: the tests and mutants that
// it names exist, and the simulator's messages end with the names of the rules.
func TestRulesNameTheirGuards(t *testing.T) {
	var tests []string
	simulator := map[string]bool{}
	for _, s := range sources() {
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				tests = append(tests, n.Name.Name)
			case *ast.BasicLit:
				if _, end, ok := strings.Cut(n.Value, " ("); ok && s.dir == "node/sim" {
					simulator[strings.TrimSuffix(end, `)"`)] = true
				}
			}
			return true
		})
	}
	mutants, err := os.ReadFile(root + "/node/sim/mutants.txt")
	require.NoError(t, err)
	for rule, guards := range definedRules(t) {
		for _, guard := range guards {
			switch {
			case guard == "no test", guard == "simulator" && simulator[rule]:
			case mutant.MatchString(guard) && strings.Contains(string(mutants), "\n"+guard+": "):
			case strings.HasPrefix(guard, "Test") && slices.Contains(tests, guard):
			default:
				t.Errorf("docs/internals/rules.md: the rule %s is not guarded by %q", rule, guard)
			}
		}
	}
}
