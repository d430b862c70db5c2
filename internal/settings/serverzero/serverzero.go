// Package serverzero translates server numbers for people whose node table has a server 0. Inside the program, that
// server has the number wire.NumberOfZero, because there 0 means no server.
//
// Contract. Only what people type and read is translated. If hasZero is false, each function returns its argument.
package serverzero

import (
	"regexp"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Note explains the number 256, which users still see in output that is not translated.
const Note = "server 0 has the number 256 in logs, metrics and JSON"

// Internal returns the number of the server that a person has named.
func Internal(typed uint32, hasZero bool) uint32 {
	if hasZero && typed == 0 {
		return wire.NumberOfZero
	}
	return typed
}

// Shown is the inverse of Internal.
func Shown(number uint32, hasZero bool) uint32 {
	if hasZero && number == wire.NumberOfZero {
		return 0
	}
	return number
}

var mention = regexp.MustCompile(`([Ss]erver[ .])256\b`)

// Reword is Shown for a sentence or a server line, which may come from a server.
func Reword(text string, hasZero bool) string {
	if !hasZero {
		return text
	}
	return mention.ReplaceAllString(text, "${1}0")
}
