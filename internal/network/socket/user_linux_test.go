package socket

import (
	"crypto/tls"
	"net"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/localauth"
)

// connectAs connects to l as another user, and returns both ends.
func connectAs(t *testing.T, l net.Listener, address string, user int) (client, server net.Conn) {
	t.Helper()
	runtime.LockOSThread() // each thread has its own user
	defer runtime.UnlockOSThread()
	require.NoError(t, syscall.Setfsuid(user))
	client, err := net.Dial("tcp", address)
	if restored := syscall.Setfsuid(os.Geteuid()); err != nil || restored != nil {
		t.Fatal(err, restored)
	}
	t.Cleanup(func() { _ = client.Close() })
	server, err = l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return client, server
}

func program(nc net.Conn) Program { return LocalProgram(Ends(nc)) }

func TestLocalProgram(t *testing.T) {
	for _, c := range []struct{ listen, host string }{{"127.0.0.1", "127.0.0.1"}, {"::1", "::1"}, {"", "127.0.0.1"},
		{"", "::1"}} {
		plain, err := net.Listen("tcp", net.JoinHostPort(c.listen, "0"))
		require.NoError(t, err)
		l, err := NewListener(plain)
		require.NoError(t, err)
		address := net.JoinHostPort(c.host, strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
		defer func() { _ = l.Close() }()
		client, server := connectAs(t, l, address, os.Geteuid())
		if got := program(server); got != (Program{Found: true, Trusted: true}) {
			t.Errorf("%s: a forwarder of this user: %+v", address, got)
		}
		theirs, ours := Ends(server)
		if listed, found := inTables(theirs, ours); found { // both can be missing
			if asked, found := askKernel(theirs, ours); found && asked != listed {
				t.Errorf("%s: sock_diag says %v, and /proc %v", address, asked, listed)
			}
		}
		withdraw := localauth.For(tls.Client(client, nil))
		if got := program(server); !got.Trusted || !got.Vouches {
			t.Errorf("%s: a program that vouches: %+v", address, got)
		}
		if _, second := connectAs(t, l, address, os.Geteuid()); program(second).Vouches {
			t.Errorf("%s: it counts for another connection, too", address)
		}
		if withdraw(); program(server).Vouches {
			t.Errorf("%s: it counts after it was withdrawn", address)
		}
		// The kernel lists a closed socket as root's.
		_ = client.Close()
		if program(server).Trusted {
			t.Errorf("%s: a closed connection is trusted", address)
		}
		t.Run("another user at "+address, func(t *testing.T) { checkOtherUser(t, l, address) })
	}
}

func checkOtherUser(t *testing.T, l net.Listener, address string) {
	if os.Geteuid() != 0 {
		t.Skip("only root can switch to another user; '.ci/run race' runs this test")
	}
	const other = 12345
	client, server := connectAs(t, l, address, other)
	defer localauth.For(client)()
	if got := program(server); got != (Program{Found: true}) {
		t.Errorf("%s: another user: %+v", address, got)
	}
	client, server = connectAs(t, l, address, 0)
	withdraw := make(chan func())
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine, and so does its user
		if _, _, err := syscall.RawSyscall(syscall.SYS_SETRESUID, other, other, other); err != 0 {
			t.Error(err)
		}
		withdraw <- localauth.For(client)
	}()
	defer (<-withdraw)()
	if program(server).Vouches {
		t.Errorf("%s: another user can vouch for root's forwarder", address)
	}
}
