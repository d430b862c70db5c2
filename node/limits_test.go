package node

import (
	"bytes"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/frames"
	"github.com/zabkeeper/zabkeeper/internal/machine"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestMarginHasAFixedPart(t *testing.T) {
	for memoryMB, treeMB := range map[int64]int64{128: 32, 256: 64, 384: 128, 512: 192, 2048: 768} {
		var limits clients.Limits
		shareOut(&limits, memoryMB<<20)
		if got := limits.TreeBytesMax >> 20; got != treeMB {
			t.Errorf("with %d MiB, the tree may have %d, want %d", memoryMB, got, treeMB)
		}
	}
}

func TestUnknownMemoryIsLogged(t *testing.T) {
	for want, memory := range map[string]machine.MemoryLimit{
		"have no default limits":       {},
		"this process's control group": {Bytes: 8 << 30, Source: "/proc/meminfo", GroupHidden: true},
	} {
		var log bytes.Buffer
		n := &Node{log: zerolog.New(&log)}
		n.limitMemory(memory)
		if !strings.Contains(log.String(), `"level":"warn"`) || !strings.Contains(log.String(), want) {
			t.Errorf("%+v: the log lacks a warning with %q:\n%s", memory, want, &log)
		}
	}
}

// liveBytes returns the memory of all objects and stacks in use.
func liveBytes() int64 {
	for range 3 { // pools take two collections to empty, and each one halves a stack
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// TestTLSSessionsTakeWhatIsCounted measures idle sessions, before and after they have sent long records.
func TestTLSSessionsTakeWhatIsCounted(t *testing.T) {
	const sessions = 200
	k := authority(t, nil)
	c := newCluster(t, 1, func(o *Options) {
		o.TLS = TLS{Config: k.Server(), Address: "127.0.0.1:0"}
		o.ClientsPerHost = 3 * sessions
		o.Log = zerolog.Nop()
	})
	c.awaitServing()
	n := c.nodes[0]
	// open returns only the socket, so that the client's side of TLS is not measured.
	open := func(requestBytes int) net.Conn {
		nc, err := k.Dial(t.Context(), "tcp", n.SecureAddr().String())
		if err != nil {
			t.Fatal(err)
		}
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		conn := frames.New(nc, 128)
		if _, err := conn.Connect(&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)}); err != nil {
			t.Fatal(err)
		}
		path := append([]byte("/"), bytes.Repeat([]byte("x"), requestBytes)...)
		if _, err := conn.Write(frames.AppendRequest(nil, 1, wire.OpExists, &wire.PathWatchRequest{Path: path})); err != nil {
			t.Fatal(err)
		}
		if _, _, err := conn.Reply(); err != nil {
			t.Fatal(err)
		}
		return nc.(interface{ NetConn() net.Conn }).NetConn()
	}
	counted := func() int64 { return n.clients.Memory()[clients.PartSessions].Bytes }
	for _, requestBytes := range []int{10, 200_000} {
		liveBefore, countedBefore := liveBytes(), counted()
		for range sessions {
			socket := open(requestBytes)
			t.Cleanup(func() { _ = socket.Close() })
		}
		takes := (liveBytes() - liveBefore) / sessions
		counts := (counted() - countedBefore) / sessions
		t.Logf("after a request of %d bytes, a session takes %d bytes, and counts as %d", requestBytes, takes, counts)
		if takes > counts*3/2 { // stacks are larger with the race detector
			t.Error("that is too little")
		}
	}
}
