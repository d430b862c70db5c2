package tree

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestDigestOfLongData: remembered terms give the digest that hashing everything gives, and end with their data.
func TestDigestOfLongData(t *testing.T) {
	f := newFixture(t)
	long := func(letter string) string { return strings.Repeat(letter, longDataBytes) }
	check := func(after string, code wire.ErrorCode, remembered int) {
		t.Helper()
		if code != wire.OK {
			t.Fatalf("%s: %v", after, code)
		}
		if got, want := f.tree.Digest(), fullDigest(f.tree); got != want {
			t.Fatalf("%s: digest %x, want %x", after, got, want)
		}
		if got := len(f.tree.longDataTerms); got != remembered {
			t.Fatalf("%s: %d terms are remembered, want %d", after, got, remembered)
		}
	}
	check("create", f.create("/a", long("a"), 0), 1)
	check("the same length", f.set("/a", long("b"), -1), 1)
	check("another length", f.set("/a", long("cd"), -1), 1)
	check("short data", f.set("/a", long("e")[1:], -1), 0)
	check("long data again", f.set("/a", long("f"), -1), 1)

	clear(f.tree.longDataTerms) // as after a restore
	check("an unknown term", f.set("/a", long("g"), -1), 1)

	check("delete", f.delete("/a", -1), 0)
	check("a node in the same place", f.create("/b", long("h"), 0), 1)
}
