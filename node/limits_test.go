package node

import (
	"bytes"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestDefaultLimits: they are those of 0.4.0, except for the tree of small servers that may have to hold two.
func TestDefaultLimits(t *testing.T) {
	for _, c := range []struct{ memoryMB, toleratedMB, treeMB, aloneMB, othersMB int64 }{
		{128, 0, 40, 48, 16},
		{256, 0, 80, 96, 32},
		{384, 0, 144, 144, 48},
		{2048, 0, 768, 768, 256},
		{512, 128, 240, 240, 80},     // MemoryHigh=512M and MemoryMax=640M
		{512, 10_000, 384, 384, 128}, // only MemoryHigh=512M
	} {
		memory := resources.MemoryLimit{Bytes: c.memoryMB << 20, Tolerated: c.toleratedMB << 20}
		for alone, treeMB := range map[bool]int64{false: c.treeMB, true: c.aloneMB} {
			var l clients.Limits
			setDefaultLimits(&l, memory, alone)
			if l.TreeBytesMax != treeMB<<20 || l.WatchesBytesMax != c.othersMB<<20 || l.SessionsBytesMax != c.othersMB<<20 {
				t.Errorf("%+v, alone %t: got %+v", c, alone, l)
			}
			if l.IntakeBytesMax != memory.Bytes/16 {
				t.Errorf("%+v: long requests have %d bytes of space", c, l.IntakeBytesMax)
			}
		}
	}
}

func TestTreeLimitAllowsForHeapGapsUnderUlimit(t *testing.T) {
	for memoryMB, treeMB := range map[int64]int64{128: 32, 256: 64, 512: 192, 2048: 768} {
		var l clients.Limits
		setDefaultLimits(&l, resources.MemoryLimit{Bytes: memoryMB << 20, Source: "ulimit -d"}, false)
		if got := l.TreeBytesMax >> 20; got != treeMB {
			t.Errorf("with %d MiB, the tree may have %d, want %d", memoryMB, got, treeMB)
		}
	}
}

func TestUnknownMemoryIsLogged(t *testing.T) {
	for want, memory := range map[string]resources.MemoryLimit{
		"have no default limits":       {},
		"this process's control group": {Bytes: 8 << 30, Source: "/proc/meminfo", GroupHidden: true},
	} {
		var log bytes.Buffer
		n := &Node{log: zerolog.New(&log)}
		n.deriveLimitsFromMemory(memory)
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

// TestTLSSessionsUseTheEstimatedMemory measures idle sessions, before and after they have sent long records.
func TestTLSSessionsUseTheEstimatedMemory(t *testing.T) {
	const sessions = 200
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, func(o *Options) {
		o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0"}
		o.ClientsPerHost = 3 * sessions
		o.TotalMemoryBytes = 1 // so that all buffers count
		o.Log = zerolog.Nop()
	})
	c.awaitServing()
	n := c.nodes[0]
	// open returns only the socket, so that the client's side of TLS is not measured.
	open := func(requestBytes int) net.Conn {
		nc, err := certs.Dial(t.Context(), "tcp", n.SecureAddr().String())
		require.NoError(t, err)
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		conn := rawclient.New(nc, 128)
		_, err = conn.Connect(&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)})
		require.NoError(t, err)
		path := append([]byte("/"), bytes.Repeat([]byte("x"), requestBytes)...)
		_, err = conn.Write(rawclient.AppendRequest(nil, 1, wire.OpExists, &wire.PathWatchRequest{Path: path}))
		require.NoError(t, err)
		_, _, err = conn.Reply()
		require.NoError(t, err)
		return nc.(interface{ NetConn() net.Conn }).NetConn()
	}
	counted := func() int64 { return n.clients.MemoryUsage()[usage.Sessions].Bytes }
	for _, requestBytes := range []int{10, 200_000} {
		liveBefore, countedBefore := liveBytes(), counted()
		for range sessions {
			socket := open(requestBytes)
			t.Cleanup(func() { _ = socket.Close() })
		}
		measured := (liveBytes() - liveBefore) / sessions
		estimated := (counted() - countedBefore) / sessions
		t.Logf("after a request of %d bytes, a session takes %d bytes, and counts as %d", requestBytes, measured, estimated)
		if measured > estimated*3/2 { // stacks are larger with the race detector
			t.Error("that is too little")
		}
	}
}
