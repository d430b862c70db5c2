package replace

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/protocol/leaderport"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// These are the kinds of messages that stand-ins send each other on leader_port. Servers that are not stand-ins
// ignore them.
const (
	statusKind zab.Kind = leaderport.StandInStatus // a standin.Status as JSON
	fetchKind  zab.Kind = leaderport.StandInFetch  // asks for the history
)

// eventsMax bounds the events that wait for the stand-in. When the queue is full, post blocks.
const eventsMax = 100

// links are the connections to the other stand-ins. It implements peer.Handler: the goroutines of the transport only pass
// events on.
type links struct {
	transport *peer.Transport
	newDraft  func() (*draft, error) // creates the temporary file for an incoming history
	events    chan func(*server)
	failed    chan error
	ended     chan struct{}
	sending   sync.WaitGroup // the goroutines that send histories
	ensemble  *Ensemble
	expected  atomic.Pointer[expected]
	silences  silences

	// Only the stand-in's goroutine uses these.
	linked     map[zxid.ServerID]zab.LinkID
	problems   map[zxid.ServerID]linkProblem
	lastDialAt time.Time
}

// expected is the history that this server has asked for.
type expected struct {
	link zab.LinkID
	disk standin.Disk
}

// open opens the ports and connects to the other servers.
func (l *links) open(e *Ensemble, newDraft func() (*draft, error)) (err error) {
	o := e.Network
	l.events, l.failed, l.ended = make(chan func(*server), eventsMax), make(chan error, 1), make(chan struct{})
	l.linked, l.problems = make(map[zxid.ServerID]zab.LinkID), make(map[zxid.ServerID]linkProblem)
	l.silences.byLink = make(map[zab.LinkID]time.Duration)
	o.Handler, o.CheckHello, l.ensemble, l.newDraft = l, l.greet, e, newDraft
	l.transport, err = peer.Start(o)
	return err
}

// post passes an event to the stand-in's goroutine, unless the stand-in has ended.
func (l *links) post(event func(*server)) {
	select {
	case l.events <- event:
	case <-l.ended:
	}
}

// close ends all connections after their messages were sent.
func (l *links) close() error {
	close(l.ended)
	err := l.transport.Close()
	l.sending.Wait()
	return err
}

// fail ends the stand-in.
func (l *links) fail(err error) {
	select {
	case l.failed <- err:
	default:
	}
}

// dial connects to the stand-ins with higher numbers. Servers that run ZooKeeper are left alone, because they log a warning for each
// connection that they do not understand.
func (l *links) dial(isZooKeeper func(zxid.ServerID) bool) {
	if time.Since(l.lastDialAt) < repeatEvery/2 {
		return
	}
	l.lastDialAt = time.Now()
	others := slices.DeleteFunc(slices.Clone(l.ensemble.Network.Peers), func(p addressing.Contact) bool { return isZooKeeper(p.ID) })
	l.transport.SetPeers(others)
	for _, p := range others {
		if _, ok := l.linked[p.ID]; !ok && p.ID > l.ensemble.Network.Self {
			l.transport.Dial(p.ID)
		}
	}
}

func (l *links) sendAll(m zab.Message) {
	for _, id := range l.linked {
		l.transport.Send(id, []zab.Message{m})
	}
}

// requestHistory asks the server w.Copy for its history, which w.Disk describes. It returns false if that server is not connected.
//
// If the given zxid is not 0, that server may send only the transactions that follow it.
func (l *links) requestHistory(w *standin.Work, after zxid.Zxid) bool {
	id, ok := l.linked[w.Copy]
	if ok {
		l.expected.Store(&expected{id, w.Disk})
		l.transport.Send(id, []zab.Message{fetchMessage(after)})
	}
	return ok
}

func fetchMessage(after zxid.Zxid) zab.Message {
	return zab.Message{Kind: fetchKind, Payload: binary.BigEndian.AppendUint64(nil, uint64(after))}
}

// fetchedAfter decodes a fetchMessage. It returns 0 for the message of an earlier version, which has no zxid.
func fetchedAfter(m *zab.Message) zxid.Zxid {
	if len(m.Payload) != 8 {
		return 0
	}
	return zxid.Zxid(binary.BigEndian.Uint64(m.Payload))
}

// ElectionMessage implements peer.Handler.
func (l *links) ElectionMessage(*election.Message) {}

// OnConnectionRefused implements peer.Handler.
func (l *links) OnConnectionRefused(id zxid.ServerID) {
	l.post(func(*server) { l.problems[id] = linkProblem{text: "is not running"} })
}

// greet accepts connections from the members of the ensemble. Both servers must have the same list of members.
func (l *links) greet(h *peer.Hello) (replace bool, err error) {
	if l.ensemble.addressesOf(h.Server) == nil {
		return false, fmt.Errorf("server %d is not a member of the ensemble", h.Server)
	}
	// Compare the node tables only on a connection that this server has dialed, because only then does it know the
	// other server's address.
	if e := l.ensemble; h.Dialled && h.TableHash != e.Network.TableHash && h.Cluster == [16]byte{} {
		err = e.TableDiffers(h.Server, h.TableText)
	}
	if misconfigured, ok := errors.AsType[*replica.MisconfiguredError](err); ok {
		l.post(func(s *server) { s.addressMismatch = misconfigured })
		return true, nil
	}
	if err != nil {
		mismatch := err
		l.post(func(s *server) { s.handleMemberMismatch(mismatch) })
	}
	return err == nil, err
}

// handleMemberMismatch handles another server whose zoo.cfg has different members. Normally, the server that has
// started last exits, and says why. A server that has followed a ZooKeeper keeps running, because the ensemble may need
// it. Both servers keep running if the ensemble has changed its members, because zoo.cfg then changes on one server
// after the other.
func (s *server) handleMemberMismatch(mismatch error) {
	if !s.hasFollowed && !wasReconfigured(s.storedMembers) {
		s.links.fail(mismatch)
	}
}

// OnPeerHello implements peer.Handler. The hello shows whether a server at one of the ensemble's addresses already
// belongs to the new cluster.
func (l *links) OnPeerHello(hello peer.Hello) {
	if hello.Refused == nil {
		l.post(func(s *server) { s.elections.dropZooKeeper(hello.Server) })
	}
	if hello.Cluster != [16]byte{} && hello.Dialled {
		l.post(func(s *server) { s.core.Exists(hello.Cluster) })
		return
	}
	problem := problemOf(hello.Refused)
	l.post(func(*server) {
		// Two servers greet each other in both directions. A hello that is accepted must not hide one that was refused.
		if hello.Refused == nil && l.problems[hello.Server].refused {
			return
		}
		l.problems[hello.Server] = problem
	})
}

// linkProblem is why there is no link with a server.
type linkProblem struct {
	text    string // completes a sentence that begins with "server N"
	refused bool
}

// problemOf describes a server that has no link yet, by the error of its last hello.
func problemOf(err error) linkProblem {
	if err == nil {
		return linkProblem{text: "is starting"}
	}
	if errors.Is(err, peer.ErrHello) {
		return linkProblem{text: "was refused: " + refusal.OwnReason(err), refused: true}
	}
	return linkProblem{text: "cannot be reached: " + err.Error()}
}

// LinkUp implements peer.Handler.
func (l *links) LinkUp(id zab.LinkID, from zxid.ServerID, _ zab.Incarnation) {
	l.post(func(s *server) {
		l.linked[from] = id
		delete(l.problems, from)
		s.lastSentAt = time.Time{} // so that the new peer gets the status at once
	})
}

// LinkDown implements peer.Handler.
func (l *links) LinkDown(id zab.LinkID, _ error) {
	l.post(func(s *server) {
		delete(l.silences.byLink, id)
		for from, other := range l.linked {
			if other == id {
				delete(l.linked, from)
				s.core.Lost(from)
			}
		}
		if x := l.expected.Load(); x != nil && x.link == id {
			l.expected.Store(nil)
			s.onHistoryCopied(nil)
		}
	})
}

// DialFailed implements peer.Handler.
func (l *links) DialFailed(zxid.ServerID, bool) {}

// OnMessages implements peer.Handler.
func (l *links) OnMessages(id zab.LinkID, all []*zab.Message) {
	l.post(func(*server) { delete(l.silences.byLink, id) })
	for _, message := range all {
		switch message.Kind {
		case statusKind:
			var status standin.Status
			if json.Unmarshal(message.Payload, &status) != nil {
				continue
			}
			l.post(func(s *server) {
				for from, other := range l.linked {
					if other == id {
						s.core.Hear(from, &status)
					}
				}
			})
		case fetchKind:
			after := fetchedAfter(message)
			l.post(func(s *server) {
				l.sending.Go(func() { s.send(id, after) })
			})
		default:
		}
	}
}

// addressesOf returns where another server listens; nil if it is not a member.
func (e *Ensemble) addressesOf(id zxid.ServerID) []addressing.PeerAddresses {
	for _, p := range e.Network.Peers {
		if p.ID == id {
			return p.Addresses
		}
	}
	return nil
}
