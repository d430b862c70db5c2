package wording

import (
	"fmt"
	"strings"
)

// Excerpt shortens a word to the beginning of its first line. Messages use it to quote a word that may be long or
// secret.
func Excerpt(word string) string {
	const runesMax = 32
	line, _, _ := strings.Cut(word, "\n")
	if start := fmt.Sprintf("%.*s", runesMax, line); start != word {
		return start + "…"
	}
	return word
}
