package operating_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// finiteCommands has the arguments of each command that asks a server and then ends. $SERVER is that server, $P a znode with the child
// a, and $SAVED a backup. The input is a line of an export, or of a multi.
var finiteCommands = map[string]string{
	"backup create":  "backups",
	"backup restore": "--path /saved $SAVED",
	"bench":          "--duration 100ms --warmup 0s $SERVER$P",
	"chat":           "--room room --name anna",
	"cli":            "get $P",
	"config show":    "",
	"cp":             "$P/a $P/b",
	"create":         "$P/b",
	"delete":         "$P/a",
	"deleteall":      "$P",
	"delquota":       "$P",
	"diff":           "$SERVER$P $SERVER$P",
	"du":             "$P",
	"edit":           "$P",
	"elect":          "$P echo led",
	"elect-leader":   "--to 1",
	"export":         "$P",
	"fault":          "$SERVER",
	"find":           "$P",
	"get":            "$P",
	"getAcl":         "$P",
	"import":         "$P",
	"listquota":      "$P",
	"lock":           "$P echo held",
	"ls":             "$P",
	"migrate":        "--dry-run $SERVER $SERVER",
	"multi":          "",
	"mv":             "$P/a $P/b",
	"node add":       "$SERVER",
	"node format":    "",
	"node invite":    "",
	"node list":      "",
	"node remove":    "9",
	"node replace":   "$SERVER",
	"put":            "$P/b new",
	"read":           "$P",
	"append":         "$P more",
	"set":            "$P new",
	"setAcl":         "$P world:anyone:cdrwa",
	"setquota":       "-n 100 $P",
	"stat":           "$P",
	"status":         "",
	"top":            "--once",
	"top end":        "192.0.2.1",
	"top owner":      "$P",
	"top release":    "192.0.2.1",
	"top slow":       "192.0.2.1",
	"tree":           "$P",
	"undo":           "--yes $P",
	"whoami":         "",
	"word":           "srvr",
}

// localCommands need no server and catch no signal, so only their output can fail.
var localCommands = map[string]string{
	"backup list":      "$SAVED",
	"backup show":      "$SAVED",
	"backup verify":    "$SAVED",
	"backup zookeeper": "$SAVED zookeeper",
	"cert":             "--help",
	"config":           "--help",
	"config check":     "--help",
	"help":             "",
	"history":          "$DATA",
	"manual":           ".",
	"reload":           "--help",
	"simulate":         "--help",
	"version":          "",
}

// services run until a signal ends them, which is their normal end.
var services = []string{"balance", "container", "follow", "lead", "serve", "trace", "watch"}

// commandNames returns all commands below a parent, as a shell completes them.
func commandNames(t *testing.T, parent ...string) (names []string) {
	t.Helper()
	out, err := exec.Command(processes.Binary, append(append([]string{"__complete"}, parent...), "")...).Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		name, _, isCommand := strings.Cut(line, "\t")
		switch {
		case !isCommand || name == "completion":
		case len(parent) == 0 && (name == "backup" || name == "node" || name == "top" || name == "config"):
			names = append(names, commandNames(t, name)...)
		default:
			names = append(names, strings.Join(append(parent, name), " "))
		}
	}
	return names
}

// TestStatusZeroMeansDone: no finite command ends with 0 if a signal or the loss of its server comes before its work is done, or if its
// output is lost.
func TestStatusZeroMeansDone(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	b := &commandBench{cluster: c, session: c.Connect(t), saved: filepath.Join(t.TempDir(), "saved")}
	_, err := b.session.Create(t.Context(), "/saved", nil, client.CreateOptions{})
	require.NoError(t, err)
	processes.Must(t, processes.Binary, "backup", "create", b.saved, c.Addresses()[0])
	for _, name := range commandNames(t) {
		_, isFinite := finiteCommands[name]
		_, isLocal := localCommands[name]
		if !isFinite && !isLocal && !slices.Contains(services, name) {
			t.Errorf("the command %q is in none of the lists", name)
		}
	}
	var checks sync.WaitGroup // they wait for timeouts
	defer checks.Wait()
	for name, args := range finiteCommands {
		for _, connected := range []bool{false, true} {
			for _, signal := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, nil} {
				checks.Go(b.interrupt(t, name+" "+args, connected, signal))
			}
		}
		b.checkFullOutput(t, name+" "+args)
	}
	for name, args := range localCommands {
		b.checkFullOutput(t, name+" "+args)
	}
}

type commandBench struct {
	cluster *processes.Cluster
	session *client.Client
	saved   string
	runs    int
}

// command returns a command with a znode and a directory of its own.
func (b *commandBench) command(t *testing.T, line, server string) *exec.Cmd {
	t.Helper()
	b.runs++
	path := fmt.Sprint("/run", b.runs)
	_, err := b.session.Create(t.Context(), path+"/a", nil, client.CreateOptions{Parents: true})
	require.NoError(t, err)
	line = strings.NewReplacer("$SERVER", server, "$P", path, "$SAVED", b.saved, "$DATA", b.cluster.Servers[0].Data).Replace(line)
	// The tests may have inherited an ignored INT.
	cmd := exec.CommandContext(t.Context(), "env", append([]string{"--default-signal", processes.Binary}, strings.Fields(line)...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "ZABKEEPER_SERVERS="+server, "VISUAL=true")
	cmd.Stdin = strings.NewReader(`{"path":"/b","text":"new"}` + "\n")
	if strings.HasPrefix(line, "multi ") {
		cmd.Stdin = strings.NewReader("create " + path + "/b\n")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// checkFullOutput checks that a command fails if its output cannot be written.
func (b *commandBench) checkFullOutput(t *testing.T, line string) {
	t.Helper()
	if out, err := b.command(t, line, b.cluster.Addresses()[0]).Output(); err != nil || len(out) == 0 {
		t.Logf("%s: nothing to lose: %v", line, err)
		return
	}
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	require.NoError(t, err)
	defer full.Close()
	cmd := b.command(t, line, b.cluster.Addresses()[0])
	cmd.Stdout = full
	if cmd.Run() == nil {
		t.Errorf("%s: status 0 with a full output", line)
	}
}

// interrupt sends a signal to a command that waits for its server, or else takes the server away. check waits for the command's end.
func (b *commandBench) interrupt(t *testing.T, line string, connected bool, signal os.Signal) (check func()) {
	t.Helper()
	stall := startStall(t, b.cluster.Addresses()[0], connected)
	cmd := b.command(t, line, stall.address)
	var output strings.Builder
	cmd.Stderr = &output
	require.NoError(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-stall.reached:
	case <-ended:
		if !connected {
			t.Errorf("%s: it has asked no server: %s", line, &output)
		}
		stall.end()
		return func() {} // it needs no session there
	}
	if signal != nil {
		_ = cmd.Process.Signal(signal) // it may have given up
	} else {
		stall.end()
	}
	return func() {
		defer stall.end()
		// Some commands wait for their server as long as it takes.
		defer time.AfterFunc(12*time.Second, func() { _ = cmd.Process.Signal(syscall.SIGTERM) }).Stop()
		err := <-ended
		if err == nil && signal == nil && strings.HasPrefix(line, "backup create") { // it has turned to the member's own address
			if _, err := processes.Run("backup", "verify", filepath.Join(cmd.Dir, "backups")); err != nil {
				t.Errorf("%s: status 0 without a backup: %v", line, err)
			}
		} else if err == nil {
			t.Errorf("%s: status 0 after %v; it was connected: %v; %s", line, signal, connected, &output)
		}
	}
}

// stall is a relay to a server that stops forwarding: at once, or at the first request of a session.
type stall struct {
	address string
	reached chan struct{} // closed when a client has begun to wait for it
	end     func()
}

func startStall(t *testing.T, server string, connected bool) *stall {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, end := context.WithCancel(t.Context())
	s := &stall{address: l.Addr().String(), reached: make(chan struct{}), end: end}
	t.Cleanup(func() { _ = l.Close() }) // not earlier, or another test could get the port
	reach := sync.OnceFunc(func() { close(s.reached) })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = near.Close() })
			go func() {
				if !connected || ctx.Err() == nil && passGreeting(ctx, near, server) {
					reach()
				}
			}()
		}
	}()
	return s
}

// passGreeting relays a four-letter word or a connect request, and reports whether a request has followed.
func passGreeting(ctx context.Context, near net.Conn, server string) bool {
	far, err := net.Dial("tcp", server)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { _ = far.Close() })
	go func() {
		_, _ = io.Copy(near, far)
		_ = near.Close()
	}()
	header := make([]byte, wire.FrameHeaderBytes)
	if _, err := io.ReadFull(io.TeeReader(near, far), header); err != nil {
		return false
	}
	if isWord := header[0] != 0; isWord {
		_, _ = io.Copy(far, near)
		return false
	}
	_, _ = io.CopyN(far, near, int64(binary.BigEndian.Uint32(header))) // the next read fails, too
	_, err = near.Read(header)
	return err == nil
}
