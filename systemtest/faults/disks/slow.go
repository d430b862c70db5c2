//go:build linux

package disks

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Slow delays the syncs of the programs that it starts. It is meant for performance measurements. The function
// SlowSyncs is unsuitable for measurements, because it also makes every other system call many times slower, even with
// strace's --seccomp-bpf. The type Slow needs Linux 5.19, but not root.
type Slow struct {
	delay    atomic.Int64
	starts   chan func() // run on the thread that has the seccomp filter, which its children inherit
	listener int
	closed   atomic.Bool
	wg       sync.WaitGroup
}

// NewSlow returns a Slow without a delay.
func NewSlow() (*Slow, error) {
	slowDisk, installed := &Slow{starts: make(chan func())}, make(chan error)
	go func() {
		// The thread is never unlocked, so that it ends with this goroutine, and no other goroutine runs under its
		// filter.
		runtime.LockOSThread()
		err := slowDisk.installFilter()
		installed <- err
		if err == nil {
			for start := range slowDisk.starts {
				start()
			}
		}
	}()
	if err := <-installed; err != nil {
		return nil, fmt.Errorf("cannot delay syncs: seccomp: %w", err)
	}
	slowDisk.wg.Go(slowDisk.listen)
	return slowDisk, nil
}

// Set changes the delay.
func (s *Slow) Set(delay time.Duration) { s.delay.Store(int64(delay)) }

// Start runs the given function on the thread that has the seccomp filter. The programs that the function starts
// inherit the filter, so their syncs are delayed.
func (s *Slow) Start(start func() error) error {
	result := make(chan error)
	s.starts <- func() { result <- start() }
	return <-result
}

// Close frees the resources. The programs must have ended.
func (s *Slow) Close() {
	close(s.starts)
	s.closed.Store(true)
	s.wg.Wait()
	_ = unix.Close(s.listener)
}

// filterFlags includes WAIT_KILLABLE_RECV, because a signal would otherwise interrupt a waiting sync and restart its
// delay.
const filterFlags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV

// installFilter makes syncs wait for the listener. It refuses asynchronous I/O, whose syncs are not system calls.
func (s *Slow) installFilter() error {
	const refuse = unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for call, action := range map[uint32]uint32{
		unix.SYS_FSYNC: unix.SECCOMP_RET_USER_NOTIF, unix.SYS_FDATASYNC: unix.SECCOMP_RET_USER_NOTIF,
		unix.SYS_IO_SETUP: refuse, unix.SYS_IO_URING_SETUP: refuse,
	} {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 1}, unix.SockFilter{Code: unix.BPF_RET, K: action})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, e := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, filterFlags, uintptr(unsafe.Pointer(&program)))
	if e != 0 {
		return e
	}
	s.listener = int(fd)
	return nil
}

// listen lets each sync continue after the delay.
func (s *Slow) listen() {
	const pollMs = 100
	for !s.closed.Load() {
		ready := []unix.PollFd{{Fd: int32(s.listener), Events: unix.POLLIN}}
		var call [10]uint64 // struct seccomp_notif, which begins with an ID
		if _, err := unix.Poll(ready, pollMs); err != nil || ready[0].Revents&unix.POLLIN == 0 ||
			s.ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) != 0 {
			continue
		}
		s.wg.Go(func() {
			// This uses nanosleep, because time.Sleep may be a millisecond late.
			for left := unix.NsecToTimespec(s.delay.Load()); errors.Is(unix.Nanosleep(&left, &left), unix.EINTR); {
				continue
			}
			answer := struct {
				id, value    uint64
				errno, flags uint32
			}{id: call[0], flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			// Only EINTR is retried. Any other error means that the program has ended.
			for s.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer)) == unix.EINTR {
				continue
			}
		})
	}
}

func (s *Slow) ioctl(request uintptr, argument unsafe.Pointer) unix.Errno {
	_, _, e := unix.Syscall(unix.SYS_IOCTL, uintptr(s.listener), request, uintptr(argument))
	return e
}
