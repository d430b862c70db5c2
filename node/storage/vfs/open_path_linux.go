package vfs

import (
	"fmt"
	"os"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// descriptorLinks returns the directory that has a link for each open file, or -1. It stays open, because finding it would cost more
// than reading a link.
var descriptorLinks = sync.OnceValue(func() int {
	fd, err := unix.Open("/proc/self/fd", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1
	}
	return fd
})

// openPath reads the path that the kernel knows for one open file. That touches no disk and cannot wait, so the call is not
// announced to Go's scheduler (decision 8).
type openPath struct {
	link   []byte // its name in descriptorLinks, with a zero at the end
	buffer []byte
}

// read returns the path, which is valid until the next call; nil if it is unknown, for example without /proc.
func (p *openPath) read(f *os.File) []byte {
	if p.link == nil {
		p.link = fmt.Appendf(nil, "%d\x00", f.Fd())
		p.buffer = make([]byte, unix.PathMax)
	}
	n, _, e := unix.RawSyscall6(unix.SYS_READLINKAT, uintptr(descriptorLinks()), uintptr(unsafe.Pointer(&p.link[0])),
		uintptr(unsafe.Pointer(&p.buffer[0])), uintptr(len(p.buffer)), 0, 0)
	if e != 0 || int(n) == len(p.buffer) {
		return nil
	}
	return p.buffer[:n]
}
