package reload

import (
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// address returns the address at which the process pid accepts callers. It is an abstract socket, so it needs no
// directory and disappears with the process. It includes the PID namespace, because containers can share a network and
// have the same process IDs.
func address(pid int) *net.UnixAddr {
	namespace, _ := os.Readlink("/proc/self/ns/pid") // "" without /proc
	return &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("@zabkeeper/reload/%s/%d", namespace, pid)}
}

func listen() (*net.UnixListener, error) { return net.ListenUnix("unix", address(os.Getpid())) }

// dial connects to the socket of the process pid. Any user can listen at an abstract address, so dial checks that the
// listener really is that process.
func dial(pid int) (net.Conn, error) {
	conn, err := net.DialUnix("unix", nil, address(pid))
	if err != nil {
		return nil, err
	}
	if other, err := otherEnd(conn); err != nil || int(other.Pid) != pid {
		_ = conn.Close()
		return nil, errors.New("another process listens at the server's address")
	}
	return conn, nil
}

// isOperator reports whether a caller is root or has this process's user.
func isOperator(conn *net.UnixConn) bool {
	other, err := otherEnd(conn)
	return err == nil && (other.Uid == 0 || int(other.Uid) == os.Geteuid())
}

func otherEnd(conn *net.UnixConn) (other *unix.Ucred, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	controlErr := raw.Control(func(fd uintptr) {
		other, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	return other, errors.Join(controlErr, err)
}
