package migrate

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

// shortValueMax is the length up to which two values can stand on their znode's line.
const shortValueMax = 60

// print prints a difference, with a text diff of the values if those are shown. Two clusters can differ in thousands of
// znodes, so for them, 'compact' puts short values on the znode's own line.
func (d *differ) print(found migration.Difference, compact bool) error {
	d.different++
	var lines string
	switch {
	case bytes.Equal(found.A, found.B) || !isText(found.A) || !isText(found.B):
	case d.showsValues:
		lines = textDiff(found.A, found.B)
	default:
		d.hasHiddenValues = true
	}
	if d.output != console.Text {
		fields := map[string]string{"path": found.Path, "difference": found.What}
		if lines != "" {
			fields["diff"] = lines
		}
		return d.output.Write(d.env.Stdout, fields)
	}
	heading := found.Path + ": " + found.What
	if compact && lines != "" && isShortLine(found.A) && isShortLine(found.B) {
		heading += fmt.Sprintf("; -%q +%q", found.A, found.B)
		lines = ""
	}
	_, err := fmt.Fprint(d.env.Stdout, wording.PrintableLine(heading), "\n", wording.Printable(lines))
	return err
}

func isShortLine(value []byte) bool {
	return len(value) <= shortValueMax && !bytes.ContainsRune(value, '\n')
}

func isText(value []byte) bool { return utf8.Valid(value) && !bytes.ContainsRune(value, 0) }

// textDiff returns the hunks of a unified diff.
func textDiff(a, b []byte) string {
	// Most values have no final line end, so that is worth a remark only if it is a difference.
	if !bytes.HasSuffix(a, []byte("\n")) && !bytes.HasSuffix(b, []byte("\n")) {
		a, b = withLineEnd(a), withLineEnd(b)
	}
	_, hunks, _ := strings.Cut(string(diff.Diff("a", a, "b", b)), "+++ b\n")
	return hunks
}

func withLineEnd(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}
	return slices.Concat(value, []byte("\n"))
}
