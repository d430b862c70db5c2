package cluster

import (
	"fmt"
	"io"
)

// guess is the address that Find has chosen although the user has named none, unless it is the usual localhost:2181.
type guess struct {
	address string
	out     io.Writer // nil unless the command changes something
	printed bool
}

// NameGuess prints to w, once, which server Find has guessed or will guess. Commands call it before they change anything, because a
// script may be meant for a test server that is down.
func (f *Flags) NameGuess(w io.Writer) {
	f.guess.out = w
	f.guess.printOnce()
}

func (g *guess) record(c *Cluster) {
	g.address = ""
	if c.guessed && c.Servers[0] != defaultAddress {
		g.address = c.Servers[0]
	}
	g.printOnce()
}

func (g *guess) printOnce() {
	if g.address == "" || g.out == nil || g.printed {
		return
	}
	g.printed = true
	_, _ = fmt.Fprintf(g.out, "zabkeeper: using this machine's server at %s; name one with --server\n", g.address)
}
