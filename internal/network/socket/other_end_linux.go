package socket

import "golang.org/x/sys/unix"

func hungUp(fd uintptr) bool {
	poll := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(poll, 0)
	return err == nil && n > 0
}

func undelivered(fd uintptr) int {
	bytes, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
	if err != nil {
		return 0
	}
	if bytes > 0 && sentEnd(fd) {
		bytes-- // the system counts the end of the stream as one byte
	}
	return bytes
}

// sentEnd reports whether this side of a connection was closed for writing.
func sentEnd(fd uintptr) bool {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return false
	}
	return info.State != unix.BPF_TCP_ESTABLISHED && info.State != unix.BPF_TCP_CLOSE_WAIT
}
