//go:build linux

package network

import (
	"fmt"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestNamespaces checks that a cut affects one direction and one port, and that delayed packets are late.
func TestNamespaces(t *testing.T) {
	Need(t)
	for _, delayable := range []bool{false, true} {
		namespaces := NewNamespaces(t, 2, delayable)
		serve(t, namespaces, 1, serverPort)
		serve(t, namespaces, 1, leaderPort)
		serve(t, namespaces, 2, serverPort)
		reach := func(from, to int, port string) bool {
			script := "exec 3<>/dev/tcp/" + namespaces.host(to) + "/" + port + "; read -t 0.4 -u 3 line"
			_, err := processes.Command("", append(namespaces.Enter(from), "timeout", "0.5", "bash", "-c", script)...)
			return err == nil
		}
		check := func(what string, from, to int, port string, want bool) {
			t.Helper()
			what = fmt.Sprintf("late %v: %s: server %d can connect to %d, port %s: %v", delayable, what, from, to, port, want)
			processes.Eventually(t, what, func() bool { return reach(from, to, port) == want })
		}
		check("healthy", 2, 1, "2888", true)
		check("healthy", 2, 1, "3888", true)
		namespaces.Set(Cut{2, 1, LeaderPort})
		check("a port", 2, 1, "3888", false)
		check("the other port", 2, 1, "2888", true)
		namespaces.Set(Around(1, 2)...)
		check("both", 2, 1, "2888", false)
		check("both", 1, 2, "2888", false)
		namespaces.Set()
		check("healed", 1, 2, "2888", true)
		if delayable {
			namespaces.Delay(1, 100*time.Millisecond)
			begin := time.Now()
			check("late", 2, 1, "2888", true)
			if took := time.Since(begin); took < 200*time.Millisecond {
				t.Errorf("a connection over 100 ms in each direction took %v", took)
			}
		}
	}
}

const greeter = `
import socket, sys
s = socket.socket()
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("", int(sys.argv[1])))
s.listen(9)
while True:
    c, _ = s.accept()
    c.sendall(b"hello\n")
    c.close()
`

// serve starts a program in a namespace that sends a line on every connection.
func serve(t *testing.T, s *Namespaces, id, port int) {
	t.Helper()
	args := append(s.Enter(id), "/usr/bin/python3", "-c", greeter, strconv.Itoa(port))
	c := exec.Command(args[0], args[1:]...)
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
}
