package learner

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Leader lets ZooKeeper servers follow another cluster. It pretends to be server 0, the only voter of their
// ensemble, and they are its observers. It does not answer their clients' requests.
//
// A server that reconnects always gets a new copy, because its own tree may be wrong: when ZooKeeper loses its leader,
// it can apply a part of its log a second time (ZOOKEEPER-4712), and so bring back znodes that were deleted later.
type Leader struct {
	// Copy writes the whole tree as zookeeper.WriteTree does, and passes the tree's zxid to the callback. The caller
	// then calls Broadcast for every transaction after that zxid, but never during Copy.
	Copy func(to io.Writer, joined func(zxid int64)) error
	// Ensemble is the configuration that the ZooKeeper servers get from Release.
	Ensemble []wire.EnsembleServer
	// Log prints messages for people.
	Log func(format string, args ...any)

	mu          sync.Mutex
	last        int64               // the zxid of the cluster's last transaction
	recent      []packet            // the newest transactions, for servers that are slow or load a copy
	recentBytes int                 // the size of their data
	dropped     int                 // the number of transactions that are no longer in that list
	end         int64               // see Broadcast
	observers   map[int64]*observer // by server number
	released    []byte              // the configuration that makes them an ensemble; nil before Release
}

const (
	// recentBytesMax limits the transactions in memory. A server that needs older ones gets a new copy.
	recentBytesMax      = 256 << 20
	packetOverheadBytes = 64 // the memory for a packet, apart from its data
	// pingInterval is well below any syncLimit.
	pingInterval = 300 * time.Millisecond
	// endPingInterval applies at the end of the migration, while clients wait for the ZooKeeper servers to confirm the
	// last transaction.
	endPingInterval = 5 * time.Millisecond
	// observerTimeout is how long an observer may be silent. It must have time to load a copy.
	observerTimeout = 5 * time.Minute
)

// observer is a ZooKeeper server that follows.
type observer struct {
	*Conversation
	wake chan struct{}

	// Protected by the leader's lock:
	next    int   // the index of the next transaction to send, counting those that were dropped
	applied int64 // it has applied all transactions up to this one, and perhaps more
}

// Begin sets the cluster's last transaction. It must be called before Broadcast and Serve.
func (l *Leader) Begin(zxid int64) {
	l.last, l.observers = zxid, make(map[int64]*observer)
}

// Serve accepts ZooKeeper servers until ctx ends. The same listener can accept observers and votes, because the first
// bytes of a connection tell them apart.
func (l *Leader) Serve(ctx context.Context, listener net.Listener) {
	stop := context.AfterFunc(ctx, func() { _ = listener.Close() })
	defer stop()
	var all sync.WaitGroup
	defer all.Wait()
	for {
		conn, err := listener.Accept()
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			l.Log("%v", err)
			time.Sleep(electionPause) // the process may have run out of file descriptors
			continue
		}
		all.Go(func() {
			stop := context.AfterFunc(ctx, func() { socket.Abort(conn) })
			defer stop()
			defer func() { socket.Abort(conn) }()
			conversation := newConversation(conn, observerTimeout, packetBytesMax)
			if first, err := conversation.r.Peek(4); err == nil && int32(binary.BigEndian.Uint32(first)) == -1 {
				l.answerVotes(conversation)
			} else if err == nil {
				l.serveObserver(conversation)
			}
		})
	}
}

// Broadcast sends a transaction to all observers. The argument 'end' is normally 0. While the cluster moves its clients
// to the observers, it is the transaction that began that move. The observers get no later transaction, so that they
// all have the same history.
//
// If transactions are missing, or a new epoch begins, the observers must join again: a ZooKeeper server only learns its
// leader's epoch when it joins.
func (l *Leader) Broadcast(zxid int64, entry []byte, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := l.last + 1
	l.last, l.end = zxid, end
	l.recent = append(l.recent, packet{Kind: zookeeper.Inform, Zxid: zxid, Data: entry})
	for l.recentBytes += len(entry); l.recentBytes+packetOverheadBytes*len(l.recent) > recentBytesMax && len(l.recent) > 1; {
		l.recentBytes -= len(l.recent[0].Data)
		l.recent = l.recent[1:]
		l.dropped++
	}
	if zxid != next {
		l.disconnect()
	}
	for _, o := range l.observers {
		select {
		case o.wake <- struct{}{}:
		default: // it is already awake
		}
	}
}

// Last returns the cluster's last transaction.
func (l *Leader) Last() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// Missing returns the servers of the ensemble that may not have applied everything up to zxid. The Leader learns a
// server's progress only when that server applies a transaction that creates a session.
func (l *Leader) Missing(zxid int64) (missing []wire.EnsembleServer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.Ensemble {
		if o := l.observers[int64(s.Number)]; o == nil || o.applied < zxid {
			missing = append(missing, s)
		}
	}
	return missing
}

// disconnect makes all ZooKeeper servers join again.
func (l *Leader) disconnect() {
	for _, o := range l.observers {
		socket.Abort(o.conn)
	}
	clear(l.observers)
}

// Release disconnects the ZooKeeper servers. In the next election they get Ensemble as their configuration, with this
// version, and elect a leader among themselves. Serve must continue until all of them have the configuration.
//
// All of them must have applied the same transactions. ZooKeeper cannot repair differences: a leader that was an observer
// until the last election tells the other servers to truncate their logs to transaction 0, and they silently lose data.
func (l *Leader) Release(version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []string
	for _, s := range l.Ensemble {
		lines = append(lines, s.Line())
	}
	l.released = fmt.Appendf(nil, "%s\nversion=%x", strings.Join(lines, "\n"), version)
	l.disconnect()
}

// answerVotes answers a ZooKeeper server that is looking for a leader. Before Release, the reply says that this Leader
// leads. Afterwards, it contains the new configuration.
func (l *Leader) answerVotes(conversation *Conversation) {
	if _, err := zookeeper.ReadIntroduction(conversation.r); err != nil {
		return
	}
	conversation.readTimeout = math.MaxInt64 // it only votes when it has lost its leader
	for {
		vote, err := zookeeper.ReadVote(conversation.r)
		if err != nil {
			return
		}
		if vote.State != zookeeper.Looking {
			continue
		}
		l.mu.Lock()
		last, released := l.last, l.released
		l.mu.Unlock()
		reply := zookeeper.Vote{State: zookeeper.Leading, Zxid: last, Round: vote.Round, Epoch: last >> 32, Rest: wire.AppendInt(nil, 0)}
		if released != nil { // version 2 has a configuration
			reply.Rest = wire.AppendBuffer(wire.AppendInt(nil, 2), released)
		}
		if _, err := conversation.conn.Write(reply.Append(nil)); err != nil {
			return
		}
	}
}

// serveObserver serves one ZooKeeper server until it disconnects.
func (l *Leader) serveObserver(conversation *Conversation) {
	number, err := l.handshake(conversation)
	if err != nil {
		l.Log("a ZooKeeper server was rejected: %v", err)
		return
	}
	o := &observer{Conversation: conversation, wake: make(chan struct{}, 1)}
	err = l.lead(o, number)
	l.mu.Lock()
	if l.observers[number] == o {
		delete(l.observers, number)
	}
	released := l.released != nil
	l.mu.Unlock()
	if !released {
		l.Log("ZooKeeper server %d has disconnected: %v", number, err)
	}
}

// lead gives a ZooKeeper server a copy, and keeps it up to date until it disconnects.
func (l *Leader) lead(o *observer, number int64) error {
	last, err := l.sendCopy(o, number)
	if err == nil {
		err = o.send(packet{Kind: zookeeper.NewLeader, Zxid: o.epoch << 32})
	}
	if err == nil {
		_, err = o.expect(zookeeper.Acknowledge)
	}
	if err != nil {
		return err
	}
	if err := o.send(packet{Kind: zookeeper.UpToDate, Zxid: -1}); err != nil {
		return err
	}
	l.Log("ZooKeeper server %d follows from transaction 0x%x", number, last)
	l.confirm(o, last)
	go l.sendRecent(o)
	for {
		p, err := o.Receive()
		if err != nil {
			return err
		}
		if p.Kind != zookeeper.Ping {
			continue
		}
		// The reply to a ping names the sessions that the server has created since the last ping. A session's id is the
		// zxid of its creation, so it shows how far the server has got. The ids of sessions that came from ZooKeeper
		// are much higher, and the method confirm ignores them.
		r := wire.NewReader(p.Data)
		for r.OK() && len(r.Rest()) > 0 {
			session := r.Long()
			_ = r.Int() // its timeout
			l.confirm(o, session)
		}
	}
}

// confirm records that a server has applied everything up to zxid.
func (l *Leader) confirm(o *observer, zxid int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if zxid <= l.last {
		o.applied = max(o.applied, zxid)
	}
}

// handshake reads a ZooKeeper server's introduction, and sends it the epoch.
func (l *Leader) handshake(conversation *Conversation) (number int64, err error) {
	hello, err := conversation.Receive()
	if err != nil {
		return 0, err
	}
	r := wire.NewReader(hello.Data)
	if number = r.Long(); !r.OK() || hello.Kind != zookeeper.ObserverInfo {
		return 0, fmt.Errorf("server %d is not an observer; change its line in zoo.cfg", number)
	}
	l.mu.Lock()
	conversation.epoch = l.last >> 32
	released := l.released != nil
	l.mu.Unlock()
	if released {
		return 0, fmt.Errorf("server %d must join its own ensemble, because the hand-over is complete", number)
	}
	if accepted := hello.Zxid >> 32; accepted > conversation.epoch {
		return 0, fmt.Errorf("server %d has seen epoch %d, but this cluster is only in epoch %d; it may have newer writes, so "+
			"move its data directory aside, and keep it",
			number, accepted, conversation.epoch)
	}
	info := packet{Kind: zookeeper.LeaderInfo, Zxid: conversation.epoch << 32, Data: wire.AppendInt(nil, zookeeper.ProtocolVersion)}
	if err := conversation.send(info); err != nil {
		return 0, err
	}
	_, err = conversation.expect(zookeeper.AckEpoch)
	return number, err
}

// sendCopy sends a copy of the tree to a ZooKeeper server, and registers it for the transactions that follow.
func (l *Leader) sendCopy(o *observer, number int64) (at int64, err error) {
	var tree bytes.Buffer
	handingOver := false
	err = l.Copy(&tree, func(zxid int64) {
		l.mu.Lock()
		defer l.mu.Unlock()
		handingOver = l.end != 0
		if !handingOver {
			at, o.next, l.observers[number] = zxid, l.dropped+len(l.recent), o
		}
	})
	if handingOver {
		return 0, errors.New("it cannot get a copy while the cluster hands over to the others")
	}
	if err == nil && at>>32 != o.epoch {
		err = errors.New("the cluster has begun a new epoch")
	}
	if err == nil {
		err = o.SendTree(at, func(to io.Writer) error { _, err := tree.WriteTo(to); return err })
	}
	return at, err
}

// sendRecent sends transactions as they arrive, and regular pings.
func (l *Leader) sendRecent(o *observer) {
	defer func() { socket.Abort(o.conn) }()
	for {
		l.mu.Lock()
		if o.next < l.dropped {
			l.mu.Unlock()
			return // it is too slow, and gets a new copy when it reconnects
		}
		unsent, last, pause := l.recent[o.next-l.dropped:], l.last, pingInterval
		if l.end != 0 {
			last = l.end
			if i := slices.IndexFunc(unsent, func(p packet) bool { return p.Zxid > last }); i >= 0 {
				unsent = unsent[:i]
			}
			if o.applied < last {
				pause = endPingInterval
			}
		}
		o.next += len(unsent)
		l.mu.Unlock()
		for i := range unsent {
			if o.send(unsent[i]) != nil {
				return
			}
		}
		if o.send(packet{Kind: zookeeper.Ping, Zxid: last}) != nil {
			return
		}
		select {
		case <-o.wake:
		case <-time.After(pause):
		}
	}
}
