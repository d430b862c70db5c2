// Package reflow measures, clips and wraps text, because a terminal would break a long line in the middle of a word.
//
// Contract. Widths are in columns of a terminal. In a help text, lines without an indent form paragraphs. An indented line
// is a row of a table if it has a gap of two spaces, and otherwise a command. Text that fits is left unchanged, and a
// wrapped command can still be pasted into a shell.
package reflow

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Width is the usual width of a terminal.
const Width = 80

const (
	// columnMax is the last column at which a description may begin beside its name. If the name reaches further, the
	// description begins on the next line.
	columnMax = 40
	// hanging is the extra indent of a continuation line.
	hanging = "    "
)

var (
	// firstColumn matches a row up to where its description begins.
	firstColumn = regexp.MustCompile(`^ +\S.*?  +`)
	// word matches text up to the next space that is outside single quotes. An apostrophe within a word does not open a
	// quote.
	word = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`'[^']{1,40}'\S*|\S+`)
	})
)

// Help rewraps a help text so that its lines fit into Width.
func Help(text string) string {
	var fitted []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		block := lines[:blockLength(lines)]
		lines = lines[len(block):]
		if slices.ContainsFunc(block, isTooLong) {
			block = fit(block)
		}
		fitted = append(fitted, block...)
	}
	return strings.Join(fitted, "\n")
}

func isTooLong(line string) bool { return Columns(line) > Width }

func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " \t"))] }

// blockLength returns how many of the lines belong to the first block, which is a paragraph, a table row or a command.
func blockLength(lines []string) int {
	column := len(firstColumn.FindString(lines[0]))
	if lines[0] == "" || column == 0 && indentOf(lines[0]) != "" {
		return 1
	}
	n := 1
	for n < len(lines) && lines[n] != "" && len(indentOf(lines[n])) == column {
		n++
	}
	return n
}

func fit(block []string) []string {
	indent := indentOf(block[0])
	name := firstColumn.FindString(block[0])
	text := strings.Join(block, " ")[len(name):]
	switch {
	case indent == "":
		return fill(text, "", "", "")
	case len(name) > columnMax:
		return append([]string{strings.TrimRight(name, " ")}, fill(text, indent+hanging, indent+hanging, "")...)
	case name != "":
		return fill(text, name, strings.Repeat(" ", len(name)), "")
	}
	return fill(text, indent, indent+hanging, ` \`)
}

// fill wraps text with single spaces between its words. See Style for the other arguments.
func fill(text, first, rest, end string) []string {
	words := word().FindAllString(text, -1)
	for i := 1; i < len(words); i++ {
		words[i] = " " + words[i]
	}
	return Style{Width: Width, First: first, Rest: rest, End: end}.Fill(words)
}
