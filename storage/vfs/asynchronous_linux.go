package vfs

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file fsyncs files asynchronously. Linux runs the fsync in a kernel thread (io_submit with IOCB_CMD_FDSYNC, 4.18
// and later) and signals its completion on an eventfd. The goroutine waits for the eventfd in Go's poller, as it would
// for a socket (design note "Sockets and the log bypass the Go scheduler"). See also writeRing.

// From include/uapi/linux/aio_abi.h.
const (
	iocbCmdFdsync = 3
	iocbFlagResfd = 1
)

type iocb struct {
	_       [2]uint64 // user data, which the result repeats; key and flags, whose order depends on the machine
	opcode  uint16
	_       int16
	fd      uint32
	_       [4]uint64 // buffer, length and offset of a transfer; reserved
	options uint32
	eventfd uint32
}

type ioEvent struct {
	_      [2]uint64
	result int64
	_      int64
}

// aioContext is a context for Linux's asynchronous I/O that carries out one fsync at a time. The kernel uses its memory
// during an fsync, so it must be on the heap.
type aioContext struct {
	id      uintptr
	event   *os.File
	eventfd uint32
	raw     syscall.RawConn
	request iocb
	batch   [1]*iocb
	outcome ioEvent
	counter [8]byte
	isDone  func(fd uintptr) bool // aioContext.tryReadEventfd, bound once so that an fsync does not allocate
}

// ringPool holds the unused rings of one kind. It never shrinks, so there are as many rings as were ever in use at the same
// time.
type ringPool[R any] struct {
	create      func() (*R, error)
	mu          sync.Mutex
	free        []*R
	unsupported bool // this system does not support this kind of ring
}

var aioContexts = ringPool[aioContext]{create: newAIOContext}

// acquire returns a free ring, or nil if the system does not support them.
func (r *ringPool[R]) acquire() *R {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.free); n > 0 {
		ring := r.free[n-1]
		r.free = r.free[:n-1]
		return ring
	}
	if r.unsupported {
		return nil
	}
	ring, err := r.create()
	// Unless the machine has only run out of a resource, a failure means that rings are not permitted or not supported.
	r.unsupported = err != nil && !IsOutOfResources(err)
	return ring
}

func (r *ringPool[R]) release(ring *R) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free = append(r.free, ring)
}

func newAIOContext() (*aioContext, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	r := &aioContext{event: os.NewFile(uintptr(fd), "eventfd"), eventfd: uint32(fd)}
	r.isDone = r.tryReadEventfd
	if r.raw, err = r.event.SyscallConn(); err != nil {
		return nil, errors.Join(err, r.event.Close())
	}
	if _, _, e := unix.Syscall(unix.SYS_IO_SETUP, uintptr(len(r.batch)), uintptr(unsafe.Pointer(&r.id)), 0); e != 0 {
		return nil, errors.Join(e, r.event.Close())
	}
	return r, nil
}

// tryReadEventfd reads the eventfd. It returns false while the eventfd is zero, and Go's poller then calls it again when that
// changes.
func (r *aioContext) tryReadEventfd(fd uintptr) bool {
	_, _, e := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&r.counter[0])), uintptr(len(r.counter)))
	return e != unix.EAGAIN
}

// errNoOutcome means that the kernel reported the end of an fsync without its result.
var errNoOutcome = errors.New("the kernel returned no result for a sync")

// errNotSubmitted means that the fsync was not started, because this system or file system does not support asynchronous
// fsyncs.
var errNotSubmitted = errors.New("asynchronous syncs are not supported")

// fsync makes fd's content durable. After any error except errNotSubmitted it is unknown what is
// durable, and the context must not be reused.
func (r *aioContext) fsync(fd uintptr) error {
	r.request = iocb{opcode: iocbCmdFdsync, fd: uint32(fd), options: iocbFlagResfd, eventfd: r.eventfd}
	r.batch[0] = &r.request
	switch _, _, e := unix.RawSyscall(unix.SYS_IO_SUBMIT, r.id, uintptr(len(r.batch)),
		uintptr(unsafe.Pointer(&r.batch[0]))); e {
	case 0:
	case unix.EINVAL, unix.ENOSYS, unix.EOPNOTSUPP, unix.EPERM, unix.EAGAIN:
		return errNotSubmitted
	default:
		return e
	}
	if err := r.raw.Read(r.isDone); err != nil {
		return err
	}
	// The kernel stores the result before it signals the eventfd, so this does not wait.
	n, _, e := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, r.id, 0, 1, uintptr(unsafe.Pointer(&r.outcome)), 0, 0)
	return r.fsyncResult(int(n), e)
}

// fsyncResult returns the result of an fsync. n is the number of results that the kernel returned.
func (r *aioContext) fsyncResult(n int, e unix.Errno) error {
	switch {
	case e != 0:
		return e
	case n != 1:
		return errNoOutcome
	case r.outcome.result < 0:
		return unix.Errno(-r.outcome.result)
	}
	return nil
}
