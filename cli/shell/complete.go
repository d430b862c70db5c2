package shell

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// completionTimeout bounds how long a key press waits for the server.
const completionTimeout = 500 * time.Millisecond

// completionsMax is how many names completion reads at most.
const completionsMax = 500

// complete extends the word before the cursor: the first word of a line is a
// command, others are flags or paths. It lists the candidates if there are
// several and they share no more letters.
func (sh *shell) complete(ctx context.Context, out io.Writer, line string, pos int) (string, int, bool) {
	before := line[:pos]
	start := strings.LastIndexAny(before, " \t") + 1
	word := before[start:]
	name, _ := cutWord(strings.TrimLeft(before, " \t"))
	var found []string
	switch {
	case strings.TrimSpace(before[:start]) == "" || name == "help":
		for _, c := range commands() {
			if strings.HasPrefix(c.name, word) {
				found = append(found, c.name+" ")
			}
		}
	case strings.HasPrefix(word, "-"):
		found = commandNamed(name).flagWords(word)
	default:
		found = sh.completePath(ctx, word)
	}
	if len(found) == 0 {
		return line, pos, true
	}
	longest := found[0]
	for _, f := range found[1:] {
		n := 0
		for n < len(longest) && n < len(f) && longest[n] == f[n] {
			n++
		}
		longest = strings.ToValidUTF8(longest[:n], "")
	}
	if longest == word && len(found) > 1 {
		_, _ = fmt.Fprintln(out, strings.Join(found, "  "))
	}
	return before[:start] + longest + line[pos:], start + len(longest), true
}

func (sh *shell) completePath(ctx context.Context, word string) []string {
	if sh.client == nil {
		return nil
	}
	slash := strings.LastIndexByte(word, '/') + 1
	dir, prefix := word[:slash], word[slash:]
	parentPath := absolute(strings.TrimSuffix(dir, "/"))
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	page, err := sh.client.ListPage(ctx, parentPath, client.PageOptions{Prefix: prefix, Limit: completionsMax})
	if err != nil {
		return nil
	}
	var found []string
	for _, child := range page.Children {
		found = append(found, dir+child.Name)
	}
	return found
}
