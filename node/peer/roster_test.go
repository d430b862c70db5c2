package peer

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestGuestIsDialledOnlyWhileItIsAPeer: a server that is not a peer can introduce itself. This server connects to it while it is a peer,
// and not any more after it was removed.
func TestGuestIsDialledOnlyWhileItIsAPeer(t *testing.T) {
	s := cluster(t, 3)
	all := s[0].opt.Peers
	s[0].opt.Peers = all[:2]
	s[0].opt.CheckHello = func(h *Hello) (bool, error) {
		if h.ServerLine != "server.3=here" {
			return false, errors.New("who is that?")
		}
		return false, nil
	}
	s[2].opt.ServerLine = "server.3=here"
	s[0].start(t)
	s[2].start(t)
	if h := <-s[0].hellos; h.Server != 3 || h.Refused != nil || h.ServerLine != "server.3=here" {
		t.Fatalf("the guest's hello: got %+v", h)
	}
	s[2].Dial(1)
	if got := <-s[0].ups; got.peer != 3 {
		t.Errorf("a link of server %d, want 3", got.peer)
	}
	s[0].SetPeers(all)
	for round := uint64(1); len(s[2].election) == 0; round++ { // messages sent too early are lost
		s[0].SendElection(3, &election.Message{Kind: election.Election, From: 1, Round: round})
	}
	s[0].SetPeers(all[:2])
	s[2].await(1, false)
}

// TestFormerPeersAreForgotten: every backup is a peer with a new number.
func TestFormerPeersAreForgotten(t *testing.T) {
	s := cluster(t, 1)[0]
	s.start(t)
	s.dialTimeouts.Note(9, time.Millisecond, nil)
	s.helloTimeouts.Note(9, time.Millisecond, nil)
	s.SetPeers(nil)
	if s.dialTimeouts.Allowance(9) != 0 || s.helloTimeouts.Allowance(9) != 0 {
		t.Error("the transport still knows how long a former peer took to answer")
	}
}

// TestPeersAreKnownBeforeTheyAreDialled: a peer that answers at once would otherwise be refused as unknown.
func TestPeersAreKnownBeforeTheyAreDialled(t *testing.T) {
	s := cluster(t, 1)[0]
	known := make(chan bool, 1)
	s.opt.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
		offer(known, s.roster.Load().has(2))
		<-ctx.Done()
		return nil, ctx.Err()
	}
	s.start(t)
	// With so many peers, the first sender has time to run before SetPeers returns.
	var peers []addressing.Contact
	for id := zxid.ServerID(2); id < 1000; id++ {
		peers = append(peers, addressing.Contact{ID: id, Addresses: s.opt.Peers[0].Addresses})
	}
	s.SetPeers(peers)
	if !<-known {
		t.Error("a peer was dialled before the transport knew it")
	}
}

// TestUnknownServerIsRefused: without CheckHello, unknown servers are refused and told the reason.
func TestUnknownServerIsRefused(t *testing.T) {
	s := cluster(t, 2)
	s[0].opt.Peers = nil
	s[0].opt.CheckHello = func(*Hello) (bool, error) { return false, errors.New("no server is let in") }
	s[0].start(t)
	s[1].start(t)
	if h := <-s[0].hellos; !errors.Is(h.Refused, ErrHello) {
		t.Errorf("got %+v, want it refused", h)
	}
	if h := <-s[1].hellos; h.Refused == nil || h.Server != 1 {
		t.Errorf("the unknown server got %+v", h)
	}
}

// TestPeerAtAnotherAddress: if a server is not at its first address, the others are tried.
func TestPeerAtAnotherAddress(t *testing.T) {
	s := cluster(t, 2)
	at := s[0].opt.Peers[1]
	nowhere := listenLoopback(t)
	_ = nowhere.Close()
	dead := addressing.PeerAddresses{ElectionAddress: nowhere.Addr().String(), LeaderAddress: nowhere.Addr().String()}
	s[0].opt.Peers = []addressing.Contact{{ID: 2, Addresses: []addressing.PeerAddresses{dead, at.Addresses[0]}}}
	s[0].start(t)
	s[1].start(t)
	s[0].Dial(2)
	if got := <-s[0].ups; got.peer != 2 {
		t.Errorf("got a link of %d, want 2", got.peer)
	}
	for round := uint64(1); len(s[1].election) == 0; round++ {
		s[0].SendElection(2, &election.Message{Kind: election.Election, From: 1, Round: round})
	}
	if m := <-s[1].election; m.From != zxid.ServerID(1) {
		t.Errorf("got a message of %d", m.From)
	}
}

// TestUnknownHostIsReported, because a new cluster may wait for that server.
func TestUnknownHostIsReported(t *testing.T) {
	s := cluster(t, 2)
	s[0].opt.Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", Name: "b"}}
	}
	s[0].start(t)
	if h := <-s[0].hellos; h.Server != 2 || !errors.As(h.Refused, new(*UnknownHostError)) {
		t.Errorf("%+v", h)
	}
}

// TestPeerWithoutAnAddress: a new server that has 0.0.0.0 in its own line is dialled where it has connected from.
func TestPeerWithoutAnAddress(t *testing.T) {
	s := cluster(t, 2)
	anywhere := strings.Replace(s[1].opt.ServerListener.Addr().String(), "127.0.0.1", "0.0.0.0", 1)
	s[0].opt.Peers = []addressing.Contact{{ID: 2, Addresses: []addressing.PeerAddresses{{ElectionAddress: anywhere, LeaderAddress: anywhere}}}}
	s[0].opt.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == anywhere { // as if it ran on another machine
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	s[0].start(t)
	s[1].start(t)
	for deadline := time.Now().Add(time.Minute); !s[1].IsConnected(1); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("server 1 does not connect to server 2")
		}
	}
}
