package process

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Start reaps orphans until the returned function is called.
func (r *Reaper) Start() (stop func()) {
	r.setReaps(true)
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	var reaping sync.WaitGroup
	reaping.Go(func() {
		for range ended {
			r.reap()
		}
	})
	return func() {
		signal.Stop(ended)
		close(ended)
		reaping.Wait()
		r.setReaps(false)
	}
}

func (r *Reaper) setReaps(reaps bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reaps = reaps
}

// childInfo is the start of the kernel's siginfo_t for a child. unix.Siginfo does not name the PID.
type childInfo struct {
	_   [3]int32
	_   [0]uintptr // the rest is aligned like a pointer
	pid int32
}

// reapUntil waits for the children that have ended, until none is left or the next one is 'command'.
func reapUntil(command int) {
	for {
		var buffer struct {
			_    [0]uintptr
			info unix.Siginfo
		}
		err := unix.Waitid(unix.P_ALL, 0, &buffer.info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
		pid := int((*childInfo)(unsafe.Pointer(&buffer)).pid)
		if err != nil || pid == 0 || pid == command {
			return
		}
		_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // its status is of no interest
	}
}
