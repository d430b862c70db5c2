//go:build !linux

package vfs

import "os"

// openPath knows no path on this system, so every check looks the name up.
type openPath struct{}

func (*openPath) read(*os.File) []byte { return nil }

func (*openPath) close() {}
