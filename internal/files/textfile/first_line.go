package textfile

import "strings"

// FirstLine returns the first non-blank line of a text, without leading and trailing white space.
func FirstLine(text []byte) string {
	line := strings.TrimSpace(string(text))
	if end := strings.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	return strings.TrimSpace(line)
}
