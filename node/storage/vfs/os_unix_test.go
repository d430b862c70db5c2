//go:build unix

package vfs

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TestLockEndsAlthoughItsDescriptorWasCopied: a program that embeds a server may start a process while it restarts the server.
func TestLockEndsAlthoughItsDescriptorWasCopied(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	first, err := OS{}.Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	held, ok := first.(fileLock)
	if !ok {
		t.Fatalf("the lock is a %T", first)
	}
	inherited, err := unix.Dup(int(held.file.Fd())) // as between fork and exec
	if err := errors.Join(err, first.Close()); err != nil {
		t.Fatal(err)
	}
	second, err := OS{}.Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(second.Close(), unix.Close(inherited)); err != nil {
		t.Error(err)
	}
}
