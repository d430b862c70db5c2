package peer

import (
	"fmt"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// link is a connection to or from a leader_port.
//
// A link uses up to three goroutines: the reader, which also sets up and closes the link; the writer; and one for the
// disk while a snapshot is transferred. The goroutine that sends a small message may also write it to the socket
// itself, without waking the writer; see trySendQueued.
type link struct {
	t            *Transport
	id           zab.LinkID
	peer         zxid.ServerID
	incarnation  zab.Incarnation
	conn         *connection
	goroutines   sync.WaitGroup // writer and snapshot goroutines
	wake         chan struct{}  // wakes the writer
	out          output         // belongs to the goroutine that has set l.writing
	lastArriving time.Time      // when the reader last delivered zab.Arriving
	resumeOffset int64          // the offset at which this server has offered to resume an interrupted snapshot
	// ended is closed when the link has failed, which ends every wait of the link's goroutines.
	ended chan struct{}

	mu         sync.Mutex
	writing    bool  // a frame is being sent
	why        error // reason for the end of the link
	draining   error // reason to close the link once the queue is empty
	drainTimer *time.Timer
	urgent     []zab.Message // pings and pongs, which are sent before the queue
	queue      []queued
	head       int // queue[:head] was sent
	queueBytes int
	outgoing   *outgoingSnapshot // the snapshot being sent; the queue waits for it
	incoming   *incomingSnapshot // the snapshot being received
	ack        *zab.Message      // the next acknowledgement of the incoming snapshot to send
	offered    *zab.Message      // the other server's snapshotOffer: how much of a snapshot it already has
}

// queued is a message or a snapshot in the queue.
type queued struct {
	m        zab.Message
	bytes    int
	snapshot *outgoingSnapshot
}

func newLink(t *Transport, c *connection, h Hello) *link {
	c.frames.max = FrameBytesMax
	return &link{
		t:           t,
		id:          zab.LinkID(t.lastID.Add(1)),
		peer:        h.Server,
		incarnation: h.Incarnation,
		conn:        c,
		out:         output{frame: newFrameWriter(), socket: socket.NewSender(c.Conn)},
		wake:        make(chan struct{}, 1),
		ended:       make(chan struct{}),
	}
}

// runLink sets up a link, serves it until it ends, and removes it.
func (t *Transport) runLink(l *link, accepted bool) {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		socket.Abort(l.conn)
		return
	}
	var old *link
	if accepted {
		old = t.accepted[l.peer]
		if old != nil && !l.conn.mayReplaceExisting(old.incarnation) {
			t.mu.Unlock()
			socket.Abort(l.conn)
			return
		}
		t.accepted[l.peer] = l
	}
	t.links[l.id] = l
	t.mu.Unlock()
	if old != nil {
		old.fail(fmt.Errorf("%w: link %d replaces %d of server %d", ErrReplaced, l.id, old.id, l.peer))
	}
	t.partials.offerResume(l)
	t.opt.Handler.LinkUp(l.id, l.peer, l.incarnation)
	l.goroutines.Go(l.writeLoop)
	l.fail(l.readLoop())
	l.goroutines.Wait()
	l.failQueuedSnapshots()
	t.mu.Lock()
	delete(t.links, l.id)
	if t.accepted[l.peer] == l {
		delete(t.accepted, l.peer)
	}
	t.mu.Unlock()
	t.logIfInvalidData(l.peer, portLeader, l.why)
	t.opt.Log.Debug().Uint64("link", uint64(l.id)).Uint32("peer", uint32(l.peer)).Err(l.why).Msg("link ended")
	t.opt.Handler.LinkDown(l.id, l.why)
}

// fail closes the link at once. Only the first reason is kept. If the link is draining, the reason that was passed to
// link.closeAfterFlush takes precedence, because the read error is then only a result of draining.
func (l *link) fail(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.why != nil {
		return
	}
	if l.draining != nil {
		why = l.draining
	}
	l.why = why
	if l.drainTimer != nil {
		l.drainTimer.Stop()
	}
	close(l.ended)
	socket.Abort(l.conn)
}

// closeAfterFlush closes the link once the queue is empty, and at the latest after closeTimeout and two round trips.
func (l *link) closeAfterFlush(why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining != nil || l.why != nil {
		return
	}
	l.draining = why
	l.drainTimer = time.AfterFunc(l.t.opt.closeTimeout+l.t.dialTimeouts.Allowance(l.peer), func() { l.fail(why) })
	l.wakeWriter()
}

func (l *link) wakeWriter() { signal(l.wake) }

// signal wakes the goroutine that receives from c. If that goroutine is not waiting now, its next wait ends at once.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// failQueuedSnapshots reports the failure of snapshots that were still queued.
func (l *link) failQueuedSnapshots() {
	l.mu.Lock()
	unsent := l.queue[l.head:]
	l.queue, l.head = nil, 0
	l.mu.Unlock()
	for _, q := range unsent {
		if q.snapshot != nil {
			q.snapshot.done(l.transferError(q.snapshot))
		}
	}
}

// readLoop delivers messages until the connection ends. Messages that arrive in one read of the socket are
// delivered together.
func (l *link) readLoop() error {
	var batch []*zab.Message
	deliver := func() {
		if len(batch) > 0 && !l.closing() {
			l.t.opt.Handler.OnMessages(l.id, batch)
		}
		clear(batch)
		batch = batch[:0]
	}
	defer deliver()
	aliased := false
	take := func(m *zab.Message) error {
		aliased = aliased || m.Runs != nil || m.Config != nil || m.Payload != nil
		isSnapshot, err := l.handleSnapshotMessage(m, deliver)
		if !isSnapshot && err == nil {
			batch = append(batch, m)
		}
		return err
	}
	d, frames := newDecoder(nil), l.conn.frames
	frames.onPartial = l.reportBytesArriving
	for bytes := 0; ; {
		p, err := frames.next()
		if err != nil {
			return err
		}
		bytes += len(p)
		d.reset(p)
		aliased = false
		if err := d.forEachMessage(l.peer, take); err != nil {
			return err
		}
		if !aliased {
			frames.recycle(p)
		}
		if !frames.hasBufferedFrame() || bytes > deliveryBytesMax || len(batch) > MessagesPerFrameMax {
			deliver()
			bytes = 0
		}
	}
}

// reportBytesArriving tells the handler that bytes are coming in, although no message is complete yet. So a slow transfer is not
// mistaken for a dead server (rule bytes-are-life).
func (l *link) reportBytesArriving() {
	if now := time.Now(); now.Sub(l.lastArriving) >= arrivingEvery && !l.closing() {
		l.lastArriving = now
		l.t.opt.Handler.OnMessages(l.id, []*zab.Message{{Kind: zab.Arriving}})
	}
}

// closing reports whether this server is closing the link. Then its handler gets no more messages.
func (l *link) closing() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.draining != nil || l.why != nil
}
