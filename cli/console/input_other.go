//go:build !linux

package console

import "os"

// unreadBytes relies on the BSDs and macOS, which give the bytes in a pipe as its size.
func unreadBytes(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}
