package shell

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// checkQuotes refuses a DATA argument that would lose quotation marks that were probably meant as part of it, as in
// "{"a": 1}". The prompt and the link zkCli.sh only warn. The argument 'line' is the text that follows the command's name.
func (sh *shell) checkQuotes(c *command, line string) error {
	if !c.takesData || !strings.ContainsAny(line, `'"`) {
		return nil
	}
	var words []string
	damaged := map[string]bool{}
	for line = strings.TrimLeft(line, " \t"); line != ""; {
		word, rest := cutWord(line)
		if typed := strings.TrimRight(line[:len(line)-len(rest)], " \t"); typed != word && !isFullyQuoted(typed) {
			damaged[word] = true
		}
		words = append(words, word)
		line = rest
	}
	if len(damaged) == 0 {
		return nil
	}
	in, err := c.parse(words)
	if isDamaged := err == nil && len(in.args) > 1 && damaged[in.args[1]]; !isDamaged {
		return nil
	}
	const advice = "to keep them, put it between the other kind, or use --file"
	if sh.isStrict(c) && !sh.link.active {
		return &usageError{"DATA would lose its inner quotation marks; " + advice}
	}
	printWarnings(sh.Stderr, fmt.Sprintf("%s %s: DATA loses its inner quotation marks; %s", c.name, wording.PrintableLine(in.typed), advice))
	return nil
}

// isFullyQuoted reports whether a word consists only of quoted parts that alternate between single and double quotes,
// as in 'it'"'"'s'.
func isFullyQuoted(typed string) bool {
	var previous byte
	for typed != "" {
		_, length := quoted(typed)
		if length == 0 || typed[0] == previous {
			return false
		}
		previous = typed[0]
		typed = typed[length:]
	}
	return true
}
