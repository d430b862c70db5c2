package server

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// echoing returns the address of a server that sends back what it gets.
func echoing(t *testing.T) string {
	t.Helper()
	l := listening(t)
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
func connectVia(w *proxy, to *upstream) (net.Conn, <-chan struct{}) {
	near, far := net.Pipe()
	ended := make(chan struct{})
	go func() { w.relay(fromAddress{far}, to); _ = far.Close(); close(ended) }()
	return near, ended
}

func isPassedOn(c net.Conn, request []byte) bool {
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
		w, to := &proxy{refusals: newRefusals(zerolog.New(zerolog.SyncWriter(&log)))}, newUpstream(echoing(t))
		before, beforeEnded := connectVia(w, to)
		if !isPassedOn(before, []byte{0}) {
			t.Fatal("a client is turned away without a reason")
		}
		w.rights.set([]netip.Prefix{netip.MustParsePrefix(network)})
		after, afterEnded := connectVia(w, to)
		if a, b := isPassedOn(before, []byte{0}), isPassedOn(after, []byte{0}); a != passes || b != passes {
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

type reading struct {
	net.Conn
	from io.Reader
}

func (r reading) Read(p []byte) (int, error) { return r.from.Read(p) }

func TestTicketsAreNotPassedOn(t *testing.T) {
	request := func(op wire.OpCode, token string) []byte {
		return wire.EndFrame(wire.AppendString(wire.RequestHeader{Xid: 1, Op: op}.Append(wire.BeginFrame(nil)), token), 0)
	}
	ticket := request(wire.OpSASL, "\x60ticket")
	// The first frame is the connect request, whatever it looks like.
	others := bytes.Join([][]byte{ticket, request(wire.OpSASL, ""), {0, 0, 0, 0}, request(wire.OpSetData, string(ticket))}, nil)
	found := 0
	f := &ticketFilter{Conn: reading{from: iotest.OneByteReader(bytes.NewReader(append(others, ticket...)))}, found: func() { found++ }}
	if got, err := io.ReadAll(f); !errors.Is(err, errTicket) || len(got) != len(others)+ticketAt || found != 1 {
		t.Errorf("got %d bytes of %d, %v", len(got), len(others), err)
	}

	w, to := &proxy{refusals: newRefusals(zerolog.Nop())}, newUpstream(echoing(t))
	to.noTickets = true
	c, ended := connectVia(w, to)
	if !isPassedOn(c, others) || isPassedOn(c, ticket) {
		t.Fatal("a ticket is passed on, or another request is not")
	}
	if <-ended; w.refusals.count.Load() != 1 {
		t.Errorf("%d refusals", w.refusals.count.Load())
	}
	for principal, own := range map[string]bool{"zookeeper/zk1.example.org@R": true, "zookeeper/shared.example.org@R": false, "": false} {
		if isOwnPrincipal(principal, "zk1", "zk2") != own {
			t.Errorf("%q is only this server's: %t", principal, !own)
		}
	}
}

// TestNotTheLeader: with another clientPort on each server of one machine, the leader's address seems to be this server's own.
func TestNotTheLeader(t *testing.T) {
	w, err := openProxy("127.0.0.1:0", &proxy{self: wire.ServerStatus{Voter: true}}, monitor.Options{Words: []string{"*"}})
	if err != nil {
		t.Fatal(err)
	}
	defer w.close(false)
	p := &Plan{Config: config.Defaults(), Table: &config.Table{Rows: []config.Row{{ID: 1, Host: "localhost", ServerPort: 2},
		{ID: 2, Host: "127.0.0.1", ServerPort: 4}, {ID: 3, Host: "localhost", ServerPort: 6}}}}
	p.Config.ID, p.Config.ClientAddress = 1, w.listener.Addr().String()
	proxies{open: w}.passOn(p, 3)
	c, ended := connectVia(w, w.upstream.Load())
	defer c.Close()
	if <-ended; w.status().Mode == state.ReadWrite || !strings.Contains(w.waitsFor(), "is not the ZooKeeper that leads") || w.refusals.count.Load() != 1 {
		t.Errorf("it serves: %t, and says %q", w.status().Mode == state.ReadWrite, w.waitsFor())
	}
	mistakes, warnings := p.duringReplacement(t.Context(), &replace.Survey{Schemes: map[string]string{"ip": "/a"}})
	if !strings.Contains(mistakes.Error(), "server 3 does not accept clients here") || !strings.Contains(warnings.Error(), "scheme ip") {
		t.Errorf("config check says %q and %q", mistakes, warnings)
	}
}
