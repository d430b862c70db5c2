package proxy

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/wire"
)

// startEchoServer returns the address of a server that sends back what it gets.
func startEchoServer(t *testing.T) string {
	t.Helper()
	l := listenLoopback(t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() { _, _ = io.Copy(c, c); _ = c.Close() }()
		}
	}()
	return l.Addr().String()
}

// fromAddress is a connection from another machine.
type fromAddress struct{ net.Conn }

func (fromAddress) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 1} }

// connectVia returns a client's connection, and a channel that is closed when the proxy has let go of it.
func connectVia(port *clientPort, to *upstream) (net.Conn, <-chan struct{}) {
	near, far := net.Pipe()
	ended := make(chan struct{})
	go func() { port.relay(fromAddress{far}, to); _ = far.Close(); close(ended) }()
	return near, ended
}

func isForwarded(c net.Conn, request []byte) bool {
	_, err := c.Write(request)
	if err == nil {
		_, err = io.ReadFull(c, make([]byte, len(request)))
	}
	return err == nil
}

// TestProxiedClientsKeepTheirRights: the leader sees the address 127.0.0.1.
func TestProxiedClientsKeepTheirRights(t *testing.T) {
	for network, passes := range map[string]bool{"127.0.0.0/8": false, "192.0.2.0/24": false, "0.0.0.0/0": true, "10.0.0.0/8": true} {
		var log bytes.Buffer
		port, to := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Log: zerolog.New(zerolog.SyncWriter(&log))}), openUpstream(startEchoServer(t))
		before, beforeEnded := connectVia(port, to)
		if !isForwarded(before, []byte{0}) {
			t.Fatal("a client is turned away without a reason")
		}
		port.rights.enforceNetworks([]netip.Prefix{netip.MustParsePrefix(network)})
		after, afterEnded := connectVia(port, to)
		if a, b := isForwarded(before, []byte{0}), isForwarded(after, []byte{0}); a != passes || b != passes {
			t.Errorf("%s: a connected client is passed on: %t; a new one: %t", network, a, b)
		}
		to.stop()
		<-beforeEnded
		<-afterEnded
		if strings.Contains(log.String(), "ip:"+network) == passes {
			t.Errorf("%s: the log has %q", network, &log)
		}
	}
}

// openUpstream returns a ZooKeeper that serves all clients.
func openUpstream(address string) *upstream {
	u := newProbingUpstream(address, func(context.Context) eligibility { return eligibility{} })
	<-u.probed
	return u
}
