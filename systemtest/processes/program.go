// Package processes runs real servers for tests. It builds the program once, starts, kills and restarts
// servers, and reads their state.
//
// A Cluster belongs to a test: it fails the test on errors, ends its servers with it, and shows their logs if
// the test has failed. New and Prepare make one with a node table. For servers that are configured in any other
// way, begin with Empty, and Add each server. Then write its zoo.cfg (Cluster.WriteZooCfg), or set its Args
// to run a ZooKeeper (Server.ZooKeeperArgs) or any other command.
//
// A cluster of more than one server gets long timeouts (see package timeouts), unless its settings contain a table
// [timing] or the line timeouts.Real.
//
// A Server also works without a test, for callers that handle errors themselves: see NewServer.
package processes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/testkit/signals"
)

// Binary is the program under test. Main sets it.
var Binary string

// Main builds the program, runs the tests, and then calls the given functions. TestMain calls it. If
// ZABKEEPER_TEST_PROGRAM names a build of the program, the tests use a copy of that build, so that each package does
// not have to link the program again.
func Main(m *testing.M, after ...func()) {
	signals.Reset()
	dir, err := os.MkdirTemp("", "zabkeeper-test")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	Binary = filepath.Join(dir, "zabkeeper")
	code := 1
	if err := provide(); err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
	} else {
		code = m.Run()
	}
	for _, f := range after {
		f()
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// provide puts the program at Binary.
func provide() error {
	cmd := exec.Command("go", "build", "-trimpath", "-o", Binary, "github.com/zabkeeper/zabkeeper")
	if built := os.Getenv("ZABKEEPER_TEST_PROGRAM"); built != "" {
		cmd = exec.Command("cp", built, Binary)
	}
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// Run runs the program with these arguments and returns its output.
func Run(args ...string) (string, error) { return Command("", append([]string{Binary}, args...)...) }

// Command runs any program with this input and returns its output, which is also in the error.
func Command(input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// Pipes starts a program, and returns its input and output. The caller waits for its end.
func Pipes(t testing.TB, cmd *exec.Cmd) (in io.WriteCloser, out io.Reader) {
	t.Helper()
	in, inputErr := cmd.StdinPipe()
	out, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	return in, out
}

// Prepared runs a script that downloads or builds something once, and returns the path that it prints. It sets no time limit.
func Prepared(t testing.TB, script string, args ...string) string {
	t.Helper()
	command := append([]string{script}, args...)
	if outside := os.Getenv("ZABKEEPER_TEST_OUTER_NETWORK"); outside != "" { // see systemtest/isolate.sh
		command = append([]string{"nsenter", "--net=" + outside}, command...)
	}
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v", script, strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out))
}

// Must is Command for a program that must succeed.
func Must(t testing.TB, args ...string) {
	t.Helper()
	if _, err := Command("", args...); err != nil {
		t.Fatal(err)
	}
}

// goOnly is set by 'make test', which must do the same on every machine: it uses neither root nor other programs.
var goOnly = os.Getenv("ZABKEEPER_TESTS") == "go"

// Lacking returns what a test lacks: "root", or the name of one of these programs. It returns "" if nothing is missing.
// Under 'make test', it always returns "root" (see goOnly).
func Lacking(programs ...string) string {
	if goOnly || os.Geteuid() != 0 {
		return "root"
	}
	i := slices.IndexFunc(programs, func(name string) bool { _, err := exec.LookPath(name); return err != nil })
	if i < 0 {
		return ""
	}
	return programs[i]
}

// Abandoned reports whether a name consists of prefix, the id of a process that no longer runs, and possibly more.
// Tests use it to find what an aborted run has left on the machine.
func Abandoned(name, prefix string) bool {
	rest, ours := strings.CutPrefix(name, prefix)
	number := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
	pid, err := strconv.Atoi(number)
	return ours && err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// Need skips the test if a program or library is not installed. 'make test-all' installs them all, so under that target
// a missing one fails the test instead. Under 'make test', Need always skips the test (see goOnly).
func Need(t testing.TB, what string, installed bool) {
	t.Helper()
	switch {
	case goOnly:
		t.Skipf("needs %s; 'make test-all' runs this test", what)
	case installed:
	case os.Getenv("ZABKEEPER_TESTS") == "all":
		t.Fatalf("needs %s; run systemtest/install.sh and this test as root on Debian, in a container only with --privileged", what)
	default:
		t.Skipf("needs %s; 'make test-all' runs this test, as root on Debian", what)
	}
}

// NeedProgram is Need for a program. It returns the program's path.
func NeedProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	Need(t, name, err == nil)
	return path
}

// NeedPython is Need for modules of Debian's Python. It returns the interpreter's path.
func NeedPython(t testing.TB, modules string) string {
	t.Helper()
	const python = "/usr/bin/python3"
	Need(t, "Python with "+modules, exec.Command(python, "-c", "import "+modules).Run() == nil)
	return python
}

// Eventually waits until a condition holds. The limit of a minute is for slow machines.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Within(t, time.Minute, what, holds)
}

// Within is Eventually with another limit.
func Within(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("still not true after %v: %s", limit, what)
		}
	}
}

// FreePorts returns n free ports of loopback. No other test gets them while this one runs, even if its servers are
// down: FreePorts reserves each port by holding a UDP port, which the tests in other processes can see. The UDP port's
// number is offset from the TCP port's, because a Kerberos server needs the same number for both TCP and UDP.
func FreePorts(t testing.TB, n int) []int {
	t.Helper()
	var ports []int
	for len(ports) < n {
		free, err := process.FreePorts(1) // fails once it has tried all ports
		if err != nil {
			t.Fatal(err)
		}
		if held, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", free[0]+30_000)); err == nil {
			t.Cleanup(func() { _ = held.Close() })
			ports = append(ports, free[0])
		}
	}
	return ports
}

// needLoopbackAddress skips the test if host is an address of loopback that this machine lacks. Linux has all of 127/8, but
// macOS and FreeBSD have only 127.0.0.1.
func needLoopbackAddress(t testing.TB, host string) {
	t.Helper()
	if !strings.HasPrefix(host, "127.") || os.Getenv("ZABKEEPER_TESTS") == "all" {
		return
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skipf("needs the address %s on the loopback interface: %v", host, err)
	}
	_ = l.Close()
}
