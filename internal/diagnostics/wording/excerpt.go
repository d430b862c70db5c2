package wording

import (
	"fmt"
	"strings"
)

// Excerpt returns the beginning of a word's first line, for a message about a word that may be a long or secret value.
func Excerpt(word string) string {
	const runesMax = 32
	line, _, _ := strings.Cut(word, "\n")
	if start := fmt.Sprintf("%.*s", runesMax, line); start != word {
		return start + "…"
	}
	return word
}
