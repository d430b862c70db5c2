package shell

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

func zxidText(zxid int64) string {
	if zxid <= 0 {
		return ""
	}
	return hex(zxid)
}

func (sh *shell) printChange(c change) error {
	if sh.format != console.Text {
		return sh.format.Write(sh.out, c)
	}
	text := c.Change + " " + c.Path
	if c.Missed > 0 {
		text += fmt.Sprintf(" (missed %s before it)", wording.Plural(int(c.Missed), "change"))
	}
	if c.Overwritten {
		text += " (and changed again since)"
	} else if c.read != nil {
		text += dataSuffix(c.read.data)
	}
	_, err := fmt.Fprintln(sh.out, text)
	return err
}

// dataSuffix formats data for a line that begins with the node's path.
func dataSuffix(data []byte) string {
	switch lines := strings.TrimSuffix(string(data), "\n"); {
	case !utf8.ValidString(lines):
		return fmt.Sprintf(" (%s of binary data)", wording.Plural(len(data), "byte"))
	case strings.Contains(lines, "\n"):
		return "\n    " + strings.ReplaceAll(lines, "\n", "\n    ")
	case lines != "":
		return " " + lines
	}
	return ""
}
