package config

import (
	"strconv"
	"strings"
	"unicode/utf16"
)

// property is one entry of a Java properties file.
type property struct {
	key, value string
	line       int
	file       string
}

const blanks = " \t\f"

// parseProperties parses the syntax of java.util.Properties. Key and value are separated by "=",
// ":" or blanks. "#" and "!" begin comments. A line that ends with a backslash continues on the next
// one. \t, \n, \r, \f, \uXXXX and a backslash before any other character are escapes. No input is
// invalid.
func parseProperties(text []byte) []property {
	var all []property
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for i := 0; i < len(lines); i++ {
		line, first := strings.TrimLeft(lines[i], blanks), i+1
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		var b strings.Builder
		for isContinued(line) {
			b.WriteString(line[:len(line)-1])
			line = ""
			i++
			if i < len(lines) {
				line = strings.TrimLeft(lines[i], blanks)
			}
		}
		b.WriteString(line)
		line = b.String()
		end := keyEnd(line)
		rest := strings.TrimLeft(line[end:], blanks)
		if rest != "" && (rest[0] == '=' || rest[0] == ':') {
			rest = strings.TrimLeft(rest[1:], blanks)
		}
		// Java keeps trailing blanks in a value, which are never intended.
		all = append(all, property{unescape(line[:end]), strings.TrimSpace(unescape(rest)), first, ""})
	}
	return all
}

// isContinued reports whether a line ends with an odd number of backslashes.
func isContinued(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

func keyEnd(line string) int {
	for i := 0; i < len(line); i++ {
		switch line[i] {
		case '\\':
			i++
		case '=', ':', ' ', '\t', '\f':
			return i
		}
	}
	return len(line)
}

func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var units []uint16
	for i, all := 0, []rune(s); i < len(all); i++ {
		c := all[i]
		if c == '\\' && i+1 < len(all) {
			i++
			c = all[i]
			if at := strings.IndexRune("tnrf", c); at >= 0 {
				c = rune("\t\n\r\f"[at])
			} else if c == 'u' && i+4 < len(all) {
				if unit, err := strconv.ParseUint(string(all[i+1:i+5]), 16, 16); err == nil {
					units = append(units, uint16(unit))
					i += 4
					continue
				}
			}
		}
		units = utf16.AppendRune(units, c)
	}
	return string(utf16.Decode(units))
}
