package sasl

import "strings"

const blanks = " \t\r\n"

// parseDirectives parses key=value pairs separated by commas. Values may be quoted. It
// rejects a list in which a key appears twice, because two parsers could choose different
// values.
func parseDirectives(s string) (map[string]string, bool) {
	d := map[string]string{}
	for s = strings.Trim(s, blanks+","); s != ""; s = strings.TrimLeft(s, blanks+",") {
		key, rest, ok := strings.Cut(s, "=")
		key = strings.ToLower(strings.Trim(key, blanks))
		if _, twice := d[key]; !ok || twice || key == "" || strings.ContainsAny(key, blanks+`,"`) {
			return nil, false
		}
		rest = strings.TrimLeft(rest, blanks)
		if strings.HasPrefix(rest, `"`) {
			if d[key], rest, ok = unquote(rest[1:]); !ok {
				return nil, false
			}
			rest = strings.TrimLeft(rest, blanks)
			if rest != "" && rest[0] != ',' {
				return nil, false
			}
			s = rest
			continue
		}
		var value string
		value, s, _ = strings.Cut(rest, ",")
		if d[key] = strings.TrimRight(value, blanks); strings.Contains(value, `"`) {
			return nil, false
		}
	}
	return d, true
}

// unquote reads up to the closing quote. A backslash escapes the next character.
func unquote(s string) (value, rest string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			return b.String(), s[i+1:], true
		case '\\':
			if i++; i == len(s) {
				return "", "", false
			}
		}
		b.WriteByte(s[i])
	}
	return "", "", false
}

func quoted(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

// toLatin1 encodes text for hashing as RFC 2831 requires: in ISO 8859-1 if possible,
// otherwise in UTF-8.
func toLatin1(s string) string {
	b := make([]byte, 0, len(s))
	for _, r := range s {
		if r > 0xff {
			return s
		}
		b = append(b, byte(r))
	}
	return string(b)
}

// fromLatin1 decodes text from a client that did not declare UTF-8.
func fromLatin1(s string) string {
	var b strings.Builder
	for i := range len(s) {
		b.WriteRune(rune(s[i]))
	}
	return b.String()
}
