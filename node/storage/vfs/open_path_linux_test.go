package vfs

import (
	"os"
	"strings"
	"testing"
)

// Without the kernel's path, every write of the log would look its name up, and no other test would notice.
func TestOpenPathFollowsTheFile(t *testing.T) {
	dir := t.TempDir()
	created, err := OS{}.Create(dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	f := created.(osFile)
	expect := func(end string) {
		t.Helper()
		if got := string(f.names.link.read(f.File)); !strings.HasSuffix(got, end) {
			t.Errorf("the path is %q, want one that ends with %q", got, end)
		}
	}
	expect("/log")
	if err := os.Rename(dir+"/log", dir+"/moved"); err != nil {
		t.Fatal(err)
	}
	expect("/moved")
	if err := os.Remove(dir + "/moved"); err != nil {
		t.Fatal(err)
	}
	expect("/moved (deleted)")

	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if f.names.link.buffer != nil {
		t.Error("the link is still open after the file was closed")
	}
}
