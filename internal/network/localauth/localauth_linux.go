package localauth

import (
	"net"
	"strconv"
	"sync"
	"syscall"
)

// For vouches for a connection until the returned function is called: it lets the server verify that this process
// writes the requests itself. It does nothing if the connection leads to another machine, or is not a socket. If
// vouching fails, no error is reported here. The server then treats this process as an ordinary client, and tells it
// why.
func For(nc net.Conn) (withdraw func()) {
	inode, ok := localSocket(nc)
	if !ok {
		return func() {}
	}
	fd, err := unixSocket()
	if err != nil {
		return func() {}
	}
	if syscall.Bind(fd, address(inode)) == nil {
		_ = syscall.Listen(fd, syscall.SOMAXCONN) // the server only connects, so no accept is needed
	}
	return sync.OnceFunc(func() { _ = syscall.Close(fd) })
}

// User returns the user whose process has called For on the TCP socket with this inode. It does not block.
func User(inode uint64) (user int, vouches bool) {
	fd, err := unixSocket()
	if err != nil {
		return 0, false
	}
	defer func() { _ = syscall.Close(fd) }()
	if syscall.Connect(fd, address(inode)) != nil {
		return 0, false
	}
	listener, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	if err != nil {
		return 0, false
	}
	return int(listener.Uid), true
}

func unixSocket() (int, error) {
	return syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
}

// address returns the name of the Unix socket for a TCP socket's inode. Other versions rely on it, so it must not change.
func address(inode uint64) syscall.Sockaddr {
	return &syscall.SockaddrUnix{Name: "@zabkeeper/author-of/" + strconv.FormatUint(inode, 10)}
}

// localSocket returns the inode of a connection within this machine.
func localSocket(nc net.Conn) (inode uint64, ok bool) {
	if encrypted, is := nc.(interface{ NetConn() net.Conn }); is {
		return localSocket(encrypted.NetConn())
	}
	socket, isSocket := nc.(syscall.Conn)
	if !isSocket {
		return 0, false
	}
	ours, _ := nc.LocalAddr().(*net.TCPAddr)
	theirs, _ := nc.RemoteAddr().(*net.TCPAddr)
	if ours == nil || theirs == nil || !theirs.IP.IsLoopback() && !theirs.IP.Equal(ours.IP) {
		return 0, false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, false
	}
	var stat syscall.Stat_t
	_ = raw.Control(func(fd uintptr) { ok = syscall.Fstat(int(fd), &stat) == nil }) // it fails only for a closed connection
	return stat.Ino, ok
}
