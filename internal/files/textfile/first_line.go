package textfile

import "strings"

// FirstLine returns the first line of a text that is not blank, without the blanks around it.
func FirstLine(text []byte) string {
	line := strings.TrimSpace(string(text))
	if end := strings.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	return strings.TrimSpace(line)
}
