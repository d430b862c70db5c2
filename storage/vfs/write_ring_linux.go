package vfs

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From include/uapi/linux/io_uring.h.
const (
	ringOpFsync     = 3
	ringOpWrite     = 23
	ringFsyncData   = 1
	ringLink        = 1 << 2    // the next request begins when this one has succeeded completely
	ringAsync       = 1 << 4    // a kernel thread executes the request, even if it would not block
	ringSkipSuccess = 1 << 6    // posts no result if it succeeds; if it fails, the linked request posts none
	ringFeatures    = 1 | 1<<11 // the required features: one mapping for both queues, and ringSkipSuccess (Linux 5.17)
	ringRequestsAt  = 0x10000000
	ringRequests    = 2
	ringResults     = 2 * ringRequests
)

type ringQueue struct{ head, tail, _, _, _, results, indexes, _, _, _ uint32 }

// ringLayout is io_uring_params.
type ringLayout struct {
	_         [5]uint32
	features  uint32
	_         [4]uint32
	requests  ringQueue
	completed ringQueue
}

// ringRequest is io_uring_sqe.
type ringRequest struct {
	opcode, flags uint8
	_             uint16
	fd            int32
	offset        int64
	address       uint64
	length        uint32
	options       uint32
	isSync        uint64 // user_data, which the kernel copies into the result
	_             [3]uint64
}

// ringResult is io_uring_cqe.
type ringResult struct {
	isSync uint64
	result int32
	_      uint32
}

// writeRing uses io_uring to run one write at a time, and the fsync after it, in a kernel thread. Together they take one
// system call, which never blocks and need not involve Go's scheduler
// (design note "Sockets and the log bypass the Go scheduler").
type writeRing struct {
	file      *os.File
	fd        uintptr
	raw       syscall.RawConn
	requests  *[ringRequests]ringRequest
	submitted *uint32 // the tail of the submission queue
	results   *[ringResults]ringResult
	consumed  *uint32               // the head of the completion queue
	completed *uint32               // the tail of the completion queue
	isDone    func(fd uintptr) bool // reports whether a result is available
	mappings  [2][]byte
}

var writeRings = ringPool[writeRing]{create: newWriteRing}

func newWriteRing() (*writeRing, error) {
	var layout ringLayout
	fd, _, e := unix.Syscall(unix.SYS_IO_URING_SETUP, ringRequests, uintptr(unsafe.Pointer(&layout)), 0)
	if e != 0 {
		return nil, e
	}
	err := unix.SetNonblock(int(fd), true) // so that Go's poller can wait for results
	r := &writeRing{file: os.NewFile(fd, "io_uring"), fd: fd}
	if layout.features&ringFeatures != ringFeatures {
		err = errNotSubmitted
	}
	if err == nil {
		r.raw, err = r.file.SyscallConn()
	}
	size := max(layout.requests.indexes+4*ringRequests, layout.completed.results+uint32(unsafe.Sizeof(*r.results)))
	for i, m := range []struct{ at, size int }{{0, int(size)}, {ringRequestsAt, int(unsafe.Sizeof(*r.requests))}} {
		if err == nil {
			r.mappings[i], err = unix.Mmap(int(fd), int64(m.at), m.size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_POPULATE)
		}
	}
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	at := func(offset uint32) unsafe.Pointer { return unsafe.Pointer(&r.mappings[0][offset]) }
	r.requests = (*[ringRequests]ringRequest)(unsafe.Pointer(&r.mappings[1][0]))
	r.submitted, r.consumed, r.completed = (*uint32)(at(layout.requests.tail)), (*uint32)(at(layout.completed.head)), (*uint32)(at(layout.completed.tail))
	r.results = (*[ringResults]ringResult)(at(layout.completed.results))
	// The two requests are always submitted together, so the queue's index array never changes.
	*(*[ringRequests]uint32)(at(layout.requests.indexes)) = [ringRequests]uint32{0, 1}
	r.isDone = func(uintptr) bool { return atomic.LoadUint32(r.completed) != *r.consumed }
	return r, nil
}

func (r *writeRing) close() error {
	err := r.file.Close()
	for _, m := range r.mappings {
		if m != nil {
			err = errors.Join(err, unix.Munmap(m))
		}
	}
	return err
}

// writeAndFsync writes b, and then makes the file durable. If it returns errNotSubmitted, the write was not carried out completely
// and there was no fsync, so the caller may do both in another way. After any other error it is unknown what is durable,
// and the ring must not be reused.
func (r *writeRing) writeAndFsync(fd uintptr, b []byte, at int64) error {
	r.requests[0] = ringRequest{
		opcode:  ringOpWrite,
		flags:   ringLink | ringAsync | ringSkipSuccess,
		fd:      int32(fd),
		offset:  at,
		address: uint64(uintptr(unsafe.Pointer(&b[0]))),
		length:  uint32(len(b)),
	}
	r.requests[1] = ringRequest{opcode: ringOpFsync, fd: int32(fd), options: ringFsyncData, isSync: 1}
	atomic.AddUint32(r.submitted, ringRequests)
	switch n, _, e := unix.RawSyscall6(unix.SYS_IO_URING_ENTER, r.fd, ringRequests, 0, 0, 0, 0); {
	case e != 0: // the kernel has accepted neither request
		atomic.AddUint32(r.submitted, ^uint32(ringRequests-1))
		return errNotSubmitted
	case n != ringRequests: // the write may still be using b
		return errNoOutcome
	}
	err := r.raw.Read(r.isDone)
	runtime.KeepAlive(b)
	if err != nil {
		return err
	}
	result := r.results[*r.consumed%ringResults]
	atomic.AddUint32(r.consumed, 1)
	switch {
	case result.isSync == 0:
		return errNotSubmitted
	case result.result < 0:
		return unix.Errno(-result.result)
	}
	return nil
}

// WriteSync implements SyncWriter.
func (f osFile) WriteSync(b []byte, at int64) (done bool, err error) {
	r := writeRings.acquire()
	if r == nil {
		return false, nil
	}
	err = r.writeAndFsync(f.Fd(), b, at)
	runtime.KeepAlive(f)
	if err == nil || errors.Is(err, errNotSubmitted) {
		writeRings.release(r)
		return err == nil, nil
	}
	return true, &fs.PathError{Op: opSync, Path: f.Name(), Err: err}
}
