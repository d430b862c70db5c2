package clientlog

import (
	"fmt"
	"strconv"
	"strings"
)

// printedPathBytesMax bounds a path in logs and metrics.
const printedPathBytesMax = 200

// PrintablePath shortens and escapes a path for logs and metrics.
func PrintablePath(path string) string {
	if len(path) > printedPathBytesMax {
		path = path[:printedPathBytesMax] + "…"
	}
	quoted := strconv.Quote(strings.ToValidUTF8(path, "")) // so that a client cannot reorder the line with control characters
	return quoted[1 : len(quoted)-1]
}

// JoinEscaped joins the first few of these strings, which come from a client, for a log line. It shortens each one, and
// escapes every character that is not printable.
func JoinEscaped(texts []string) string {
	var list []string
	for _, text := range texts[:min(len(texts), burstExamples)] {
		quoted := fmt.Sprintf("%.200q", text)
		list = append(list, quoted[1:len(quoted)-1])
	}
	return strings.Join(list, ", ")
}
