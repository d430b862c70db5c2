package peer

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// awaitConnection returns when server 1 has connected to the server_port of s.
func (s *server) awaitConnection(t *testing.T) {
	t.Helper()
	giveUp := time.After(30 * time.Second)
	for {
		select {
		case h := <-s.hellos:
			if h.Server == 1 && !h.Dialled && h.Refused == nil {
				return
			}
		case <-giveUp:
			t.Fatalf("server 1 does not connect to the data directory %x", s.opt.Incarnation)
		}
	}
}

// Server 1 knows two addresses of server 2, and a machine runs at each. It must send to the one from which it receives
// messages.
func TestSenderFollowsTheMachineThatSends(t *testing.T) {
	t.Parallel()
	all := cluster(t, 3)
	one, former, replacement := all[0], all[1], all[2]
	peers := one.opt.Peers
	replacement.opt.Self = 2
	one.opt.Peers = []addressing.Contact{{ID: 2, Addresses: []addressing.PeerAddresses{peers[1].Addresses[0], peers[2].Addresses[0]}}}
	former.opt.Peers = peers[:1]
	replacement.opt.Peers = peers[:1]
	one.opt.CheckHello = func(h *Hello) (replace bool, err error) {
		if h.Present == replacement.opt.Incarnation && h.Incarnation != h.Present {
			return false, errors.New("the voter is connected")
		}
		return true, nil
	}
	former.start(t)
	one.start(t)
	former.awaitConnection(t)
	// Once a message has arrived, the first dial is complete. Then only the replacement's connection can make server 1 dial again.
	one.SendElection(2, &election.Message{Kind: election.Election, From: 1})
	<-former.election

	replacement.start(t)
	replacement.awaitConnection(t)
	one.Dial(2)
	if link := <-one.ups; link.inc != replacement.opt.Incarnation {
		t.Errorf("server 1 follows the data directory %x", link.inc)
	}
}

func TestAnswerHasTheHostThatWasReached(t *testing.T) {
	transport := &Transport{opt: Options{Self: 1, Incarnation: zab.Incarnation{1}, TableText: "1 a 2 3 -\n3 lost 2 3 -\n33 b 2 3 -\n",
		Cluster: func() (none [16]byte) { return none }}}
	got := transport.helloReplyTo(&Hello{Server: 3, ReachedAt: "new"}, portElection, nil).TableText
	if want := "1 a 2 3 -\n3 new 2 3 -\n33 b 2 3 -\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHelloNamesTheRelease(t *testing.T) {
	transport := &Transport{opt: Options{Cluster: func() (none [16]byte) { return none }}}
	if got := transport.newOwnHello(portElection, nil).Release; got != product.SourceVersion() {
		t.Errorf("got %q, want %q", got, product.SourceVersion())
	}
}

func TestOptionalElementsOfAHello(t *testing.T) {
	for _, sent := range []Hello{{}, {Progress: 7}, {VotesAsOf: 9}, {Progress: 7, VotesAsOf: 9}} {
		sent.Version = protocolVersion
		got, err := decodeHello(appendHello(nil, &sent))
		if err != nil || got.Progress != sent.Progress || got.VotesAsOf != sent.VotesAsOf {
			t.Errorf("sent %+v, got %+v, %v", sent, got, err)
		}
	}
}

// Two directories with one number can pass the hello at the same time. The link of the later one must leave no entry behind.
func TestRefusedLinkIsForgotten(t *testing.T) {
	present := &link{id: 1, peer: 2, incarnation: zab.Incarnation{2}}
	transport := &Transport{
		links:    map[zab.LinkID]*link{present.id: present},
		accepted: map[zxid.ServerID]*link{present.peer: present},
	}
	ours, theirs := net.Pipe()
	defer theirs.Close()

	transport.runLink(&link{id: 2, peer: 2, conn: &connection{Conn: ours, incarnation: zab.Incarnation{66}}}, true)
	if len(transport.links) != 1 || transport.accepted[2] != present {
		t.Errorf("the transport has %d links, and has accepted link %d", len(transport.links), transport.accepted[2].id)
	}
}
