package wording

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable replaces the characters with which the author of s could control a terminal. Line ends and tabs stay.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if isControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, strings.ToValidUTF8(s, string(unicode.ReplacementChar)))
}

// isControl reports whether r can control a terminal, break a line or change the direction of text.
func isControl(r rune) bool {
	return r != '\t' && r != '\n' && (unicode.IsControl(r) || r >= 0x61c && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp))
}

// PrintableJSON takes encoded JSON, and escapes the characters that Printable would replace. The JSON still decodes to
// the same value.
func PrintableJSON(encoded []byte) []byte {
	if !bytes.ContainsFunc(encoded, isControl) {
		return encoded
	}
	var out []byte
	for _, r := range string(encoded) {
		if isControl(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

var oneLine = strings.NewReplacer("\t", " ", "\n", string(unicode.ReplacementChar))

// PrintableLine is like Printable, but also replaces line ends and tabs, for names.
func PrintableLine(s string) string { return oneLine.Replace(Printable(s)) }
