package wording

// wordBytesMax is the longest word for which Nearest guesses.
const wordBytesMax = 64

// Nearest returns the word with the spelling closest to s, or "" if none is close. Use it only for hints to people,
// never to act on a guess.
func Nearest(s string, words []string) string {
	best, bestDistance := "", max(1, min(len(s), wordBytesMax)/3)+1
	for _, w := range words {
		if d := distance(s, w); d < bestDistance {
			best, bestDistance = w, d
		}
	}
	return best
}

// distance counts the insertions, deletions, replacements and swaps of adjacent letters between two words.
func distance(a, b string) int {
	if len(a) > wordBytesMax || len(b) > wordBytesMax {
		return wordBytesMax
	}
	var previousRow, row, next [wordBytesMax + 1]int
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		next[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			next[j+1] = min(row[j]+cost, next[j]+1, row[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				next[j+1] = min(next[j+1], previousRow[j-1]+1)
			}
		}
		previousRow, row = row, next
	}
	return row[len(b)]
}
