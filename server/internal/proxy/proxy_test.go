package proxy

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// startProxy returns a proxy with one port, which ends with the test.
func startProxy(t *testing.T, self wire.ServerStatus, secured *tls.Config, o monitor.Options) *clientPort {
	t.Helper()
	w := New(self, o)
	require.NoError(t, w.Listen(fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0]), secured, false))
	t.Cleanup(func() { w.CloseAndHandOver() })
	return w.ports[0]
}

func TestProxy(t *testing.T) {
	port := startProxy(t, wire.ServerStatus{Number: 2, Mode: "looking"}, nil, monitor.Options{Words: []string{"srvr", "ruok"}})
	port.SetWaitReason("waiting for server 1")
	if s, err := client.Status(t.Context(), client.DefaultDialer, port.address); err != nil || s.Number != 2 || s.Why != "waiting for server 1" {
		t.Errorf("got %+v, %v", s, err)
	}
	for word, want := range map[string]string{"ruok": "imok", "srvr": "This ZooKeeper instance is not currently serving requests\n", "stat": "stat is not executed because it is not in the whitelist.\n", "none": ""} {
		if got, _ := client.FourLetterWord(t.Context(), port.address, word); got != want {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
}

// TestProxyForwards: while a ZooKeeper leads, it serves the clients of a server that has replaced another one.
func TestProxyForwards(t *testing.T) {
	first, second := embedded.Start(t), embedded.Start(t)
	port := startProxy(t, wire.ServerStatus{Number: 2, Mode: "looking", Voter: true}, nil, monitor.Options{Words: []string{"*"}})
	port.forwardTo(openUpstream(first))
	session := processes.Connect(t, client.Options{Servers: []string{port.address}})
	_, err := session.Create(t.Context(), "/a", nil, client.CreateOptions{})
	require.NoError(t, err)
	for word, want := range map[string]string{"srvr": "\nMode: follower\n", "mntr": "zk_server_state\tfollower\n", "isro": "rw"} {
		if got, _ := client.FourLetterWord(t.Context(), port.address, word); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
	port.forwardTo(openUpstream(second)) // another leader: the clients connect again
	other := processes.Connect(t, client.Options{Servers: []string{port.address}})
	if _, exists, err := other.Exists(t.Context(), "/a"); exists || err != nil {
		t.Errorf("the first server still serves new clients: %t, %v", exists, err)
	}
	port.forwardTo(nil)
	ended := make(chan error)
	go func() {
		_, _, err := other.Exists(t.Context(), "/a")
		for errors.Is(err, client.ErrConnectionLoss) {
			_, _, err = other.Exists(t.Context(), "/a") // it waits for the next leader
		}
		ended <- err
	}()
	if got, _ := client.FourLetterWord(t.Context(), port.address, "srvr"); strings.Contains(got, "Mode") {
		t.Errorf("without a leader: %q", got)
	}
	port.forwardTo(openUpstream(second))
	if err := <-ended; err != nil {
		t.Errorf("a client has not continued with the next leader: %v", err)
	}
}

// TestClientsWaitForServer: a client that connects before the server can serve it is not sent away.
func TestClientsWaitForServer(t *testing.T) {
	port := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Words: []string{"*"}})
	port.forwardTo(nil)
	client, err := net.Dial("tcp", port.address)
	if err == nil {
		_, err = client.Write([]byte{0, 0, 0, 45})
	}
	require.NoError(t, err)
	defer client.Close()
	processes.Eventually(t, "the client waits", func() bool {
		port.mu.Lock()
		defer port.mu.Unlock()
		return len(port.waiting[port]) == 1
	})
	c, err := port.CloseAndHandOver(port.address)[port.address].Accept()
	require.NoError(t, err)
	defer c.Close()
	if request := make([]byte, 4); c.RemoteAddr().String() != client.LocalAddr().String() {
		t.Errorf("accepted %v, want %v", c.RemoteAddr(), client.LocalAddr())
	} else if _, err := io.ReadFull(c, request); err != nil || request[3] != 45 {
		t.Errorf("got %v, %v, want the client's request", request, err)
	}
}

// TestRefusals: the log says why clients are refused, once a minute for each reason.
func TestRefusals(t *testing.T) {
	var log bytes.Buffer
	port := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Log: zerolog.New(&log)})
	closed, silent := listenLoopback(t), listenLoopback(t)
	_ = closed.Close()
	go func() {
		for {
			c, err := silent.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	for _, c := range []struct {
		upstream net.Listener
		passed   int64 // clients that are passed on already
		want     []string
	}{
		{closed, 0, []string{"cannot be reached", "refused"}}, {silent, 0, []string{"maxClientCnxns"}}, {silent, forwardedMax, []string{"10000"}},
	} {
		port.clients.Store(c.passed)
		before := port.refusals.count.Load()
		for range 2 {
			client, other := net.Pipe()
			port.relay(client, openUpstream(c.upstream.Addr().String()))
			_, _ = client.Close(), other.Close()
		}
		got := log.String()
		if log.Reset(); strings.Count(got, "\n") != 1 || port.refusals.count.Load() != before+2 {
			t.Errorf("%d refusals were counted, and logged as %s", port.refusals.count.Load()-before, got)
		}
		for _, word := range append(c.want, "connection_rejected", "client") {
			if !strings.Contains(got, word) {
				t.Errorf("%q does not contain %q", got, word)
			}
		}
	}
}

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// TestProbesOfAStandIn: probes and metrics work while a ZooKeeper serves the clients.
func TestProbesOfAStandIn(t *testing.T) {
	port := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{})
	port.SetWaitReason("no leader")
	get := func(path string) (int, string) {
		r := httptest.NewRecorder()
		port.monitor.MetricsAndHealthHandler().ServeHTTP(r, httptest.NewRequest(http.MethodGet, path, nil))
		return r.Code, r.Body.String()
	}
	if status, text := get("/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(text, "no leader") {
		t.Errorf("without a leader: %d %s", status, text)
	}
	port.refusals.count.Store(7)
	port.forwardTo(openUpstream("127.0.0.1:1"))
	for path, want := range map[string]string{"/readyz": "ok", "/livez": "ok", "/healthz": "ok", "/metrics": "\nconnection_rejected_total 7\n"} {
		if status, text := get(path); status != http.StatusOK || !strings.Contains(text, want) {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
}

// TestProxyAnswersAWordWithANewline: probes run 'echo ruok | nc', which prints nothing if the connection is reset.
func TestProxyAnswersAWordWithANewline(t *testing.T) {
	port := startProxy(t, wire.ServerStatus{Number: 2}, nil, monitor.Options{Words: []string{"ruok"}})
	c, err := net.Dial("tcp", port.address)
	require.NoError(t, err)
	defer c.Close()
	_, err = io.WriteString(c, "ruok\n")
	require.NoError(t, err)
	answer, err := io.ReadAll(c)
	require.NoError(t, err)
	require.Equal(t, "imok", string(answer))
}
