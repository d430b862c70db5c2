package shellscript

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var scriptCount = flag.Int("scripts", 1500, "the number of random scripts for TestAgainstBash")

// Pieces of words. In a template, @ is another word.
var (
	literals = []string{"a", "b", "ab", "-Dk=v", "/x/y", "*", "?", "2", "010", "0x1f", "2*3", ":", "=", ",", "~", "~/", ":~/", "~root", "{a,b}", "[ab]",
		`\ `, `\$`, `\\`, `\"`, `\'`, `\a`, "\\\n", "#", "%", "é", `\&`, `\/`, "[[:space:]]", "[!a]", "[", "]", "'a b'", `'\'`, `'"'`, "''", `$'a\tb'`, `$'\x41\101\e'`, `$'\cA'`, `"a  b"`, `"'"`, `""`}
	variables = []string{"A", "B", "N", "E", "U"}
	templates = []string{`"@"`, `"@ @"`, `$"@"`, "$V", "${V}", "${V}", "${V:-@}", "${V-@}", "${V:+@}", "${V+@}", "${V:=@}", "${#V}", "${V#@}", "${V##@}",
		"${V%@}", "${V%%@}", "${V/@/@}", "${V//@/@}", "${V/@}", "${V/#@/@}", "${V/%@/@}", "${V:1}", "${V:1:2}", "${V: -1}", "${V:9}", "${V:1:-1}",
		"${V^}", "${V^^}", "${V,,}", "${V^^@}", "${!V}", "$((V+1))", "$(($V*2))", "$((V/2-N))", "$((N=N+1))", "$((N++))", "$((N>1?V:7))", "$((010+N))", "$((1<<N))"}
	statements = []string{"V=@", "V=@", "V=@", "V+=@", "export V=@", `export "V=@"`, "declare -x V=@", "readonly V=@", "V=@ V=@", "unset V", "export V", ": @",
		"set -a", "set +a", `[ -n "@" ] && V=@`, `[ "@" = "@" ] || V=@`, "[ -z @ ] && V=@", "[[ @ == @ ]] && V=@", "case @ in @) V=@;; *) V=@;; esac",
		"if test @; then V=@; else V=@; fi", "V=@ true"}
)

type scriptGenerator struct{ *rand.Rand }

func (gen scriptGenerator) pick(all []string) string { return all[gen.IntN(len(all))] }

func (gen scriptGenerator) fill(template string, depth int) string {
	var b strings.Builder
	for _, c := range template {
		switch c {
		case 'V':
			b.WriteString(gen.pick(variables))
		case '@':
			b.WriteString(gen.word(depth))
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

func (gen scriptGenerator) word(depth int) (word string) {
	for range 1 + gen.IntN(2) {
		if depth == 0 || gen.IntN(2) == 0 {
			word += gen.pick(literals)
		} else {
			word += gen.fill(gen.pick(templates), depth-1)
		}
	}
	return word
}

// evaluate returns what a script leaves in the variables, with "?" for one whose value is unknown, or nil if it is refused.
func evaluate(script string) (values []string) {
	m := &Machine{Read: func(string) ([]byte, error) { return []byte(script), nil }, Stat: os.Stat,
		Variable: func(name string) (string, bool, bool) {
			if name == "HOME" {
				return "/home/z", true, true
			}
			return "", false, true
		}}
	outcomes, err := Evaluate(m, "java.env")
	if err != nil {
		return nil
	}
	for _, name := range variables {
		shown := func(o *Outcome) string {
			if value := o.Value(name); value != "" {
				return fmt.Sprint(o.Exported(name), " ", value)
			}
			return ""
		}
		value := shown(outcomes[0])
		for _, o := range outcomes {
			if shown(o) != value || !isKnown(value) {
				value = "?"
			}
		}
		values = append(values, value)
	}
	return values
}

// commonForms are forms that real files have.
var commonForms = []string{"A=\"${U:-\"-Xmx1g \\\n  -Da=b\"}\"", `A="${U:--Da=\"b\" -Dc=\$d}"`, `B='"a" b'; A="${B//\"/}"`}

// TestUsualFormsAreKnown: an unknown value would keep a server from starting. TestAgainstBash compares the values.
func TestUsualFormsAreKnown(t *testing.T) {
	for _, script := range commonForms {
		if values := evaluate(script); values == nil || values[0] == "?" {
			t.Errorf("got %q after %s", values, script)
		}
	}
}

// TestAgainstBash: each variable has the value that bash gives it, or is unknown, or the script is refused.
func TestAgainstBash(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || exec.Command(bash, "-c", "((BASH_VERSINFO >= 5))").Run() != nil {
		t.Skip("skipped: no bash 5")
	}
	scripts := []string{`A=-Da=true\ -Db=c`, `A=pa\$word`, `A=ab; B=${A/#a/b}`, `A=2*3; B=$((A+1))`, `A=a:~/b`, `A="${U:-'a'}"`, `A=${U:-a\ b}`}
	scripts = append(scripts, commonForms...)
	gen := scriptGenerator{rand.New(rand.NewPCG(1, 2))}
	for range *scriptCount {
		script := "A='ab a' B=/x/y.z N=3 E=\n"
		for range 1 + gen.IntN(3) {
			script += gen.fill(gen.pick(statements), 2) + "\n"
		}
		scripts = append(scripts, script)
	}
	// One bash runs each script in a subshell, from a file like java.env.
	const driver = `show() { local n; for n in A B N E U; do
		if [[ -z ${!n} ]]; then printf '\0'; elif [[ ${!n@a} == *x* ]]; then printf 'true %s\0' "${!n}"; else printf 'false %s\0' "${!n}"; fi; done; }
	while IFS= read -rd '' script; do printf %s "$script" >.java.env; (. ./.java.env >/dev/null 2>&1 </dev/null; show); printf '<end>'; done`
	cmd := exec.Command(bash, "-c", driver)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=/home/z", "LC_ALL=C.UTF-8", "PATH=/nowhere"}
	cmd.Stdin = strings.NewReader(strings.Join(scripts, "\x00") + "\x00")
	out, err := cmd.Output()
	require.NoError(t, err)
	answers := strings.Split(strings.TrimSuffix(string(out), "<end>"), "<end>")
	if len(answers) != len(scripts) {
		t.Fatalf("bash has answered for %d of %d scripts", len(answers), len(scripts))
	}
	compared, wrong := 0, 0
	for i, script := range scripts {
		want := strings.Split(answers[i], "\x00")
		got := evaluate(script)
		if len(want) <= len(variables) { // bash has ended, so ZooKeeper never started with this file
			continue
		}
		for n, value := range got {
			if value == "?" {
				continue
			}
			compared++
			if value != want[n] && wrong < 25 {
				wrong++
				t.Errorf("%s is %q, but %q in bash, after\n%s", variables[n], value, want[n], script)
			}
		}
	}
	if all := len(scripts) * len(variables); compared < all*2/3 {
		t.Errorf("only %d of %d values are known", compared, all)
	}
}
