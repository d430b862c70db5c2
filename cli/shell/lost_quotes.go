package shell

import (
	"fmt"
	"io"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// warnOfLostQuotes warns if the DATA argument loses quotation marks that were probably meant as part of it, as in
// "{"a": 1}". The argument 'line' is the text that follows the command's name.
func (c *command) warnOfLostQuotes(w io.Writer, line string) {
	if !c.takesData() || !strings.ContainsAny(line, `'"`) {
		return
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
		return
	}
	if in, err := c.parse(words); err == nil && len(in.args) > 1 && damaged[in.args[1]] {
		_, _ = fmt.Fprintf(w, "warning: %s %s: DATA loses its inner quotation marks; to keep them, put it between the other kind, or use --file\n",
			c.name, wording.PrintableLine(in.typed))
	}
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
