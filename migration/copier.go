package migration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// batchBytes is the maximum size of a request. A longer entry has a request of its own.
const batchBytes = 512 << 10

// Copier copies another cluster's data, the original, into a zabkeeper cluster. It is a zookeeper.Receiver that sends
// everything it receives to that cluster. Only Progress is safe for concurrent use.
type Copier struct {
	// Readable lets clients read the copy while it follows the original.
	Readable bool
	// Forward are the original's client addresses, HOST:PORT. Clients that may not read the copy are passed on to them.
	Forward []string
	// Replace allows a copy to replace the cluster's own znodes.
	Replace bool
	// Warn gets the warnings of Finish and CheckFinish. It may be nil.
	Warn func(text string)

	ctx      context.Context //nolint:containedctx // a Copier is used for one run, and a Receiver's methods have no context
	dial     func(context.Context) (*client.Client, error)
	client   *client.Client
	copyID   int64           // the id that the cluster has given to this copy
	step     wire.MirrorStep // what the entries in batch are: sessions, znodes or transactions
	batch    []byte          // encoded entries that were not sent yet
	lostACLs zookeeper.LostACLs
	source   lineage.History // of the data, if it comes from a backup
	// One batch can be in flight while the next one is collected.
	spare    []byte
	inFlight chan error

	// These are the counters that Progress returns. The field 'applied' becomes Progress.Zxid.
	sessions, nodes, applied atomic.Int64
	ownSession               atomic.Int64 // the id of the Copier's own session
}

// NewCopier returns a Copier that connects to its cluster with the given function. Its requests end when ctx does.
func NewCopier(ctx context.Context, dial func(context.Context) (*client.Client, error)) *Copier {
	return &Copier{ctx: ctx, dial: dial}
}

// Progress is the progress of a copy.
type Progress struct {
	Sessions, Nodes int64 // copied so far; after TakeOver, Nodes is the number in the tree
	Zxid            int64 // the last transaction of the original in the copy; 0 until the snapshot is complete
}

// Counts returns how many nodes and sessions were copied.
func (p Progress) Counts() (nodes, sessions int64) { return p.Nodes, p.Sessions }

// Progress returns the progress of the copy.
func (c *Copier) Progress() Progress {
	return Progress{c.sessions.Load(), c.nodes.Load(), c.applied.Load()}
}

// Status asks the cluster whether it holds a copy, and how far the copy has progressed.
func (c *Copier) Status() (wire.MirrorResponse, error) {
	return c.do(&wire.MirrorRequest{Step: wire.MirrorStatus})
}

// CheckEmpty returns the status of the cluster. If the cluster has znodes of its own and Replace is not set, it also
// returns ErrInUse, as Begin would.
func (c *Copier) CheckEmpty() (wire.MirrorResponse, error) {
	res, err := c.Status()
	if err == nil && res.Phase == wire.MirrorNone && res.Nodes > wire.EmptyNodes && !c.Replace {
		err = ErrInUse
	}
	return res, err
}

// do sends a request. If the reply is lost, it sends the request again. That is safe, because the cluster recognizes a
// repeated request.
func (c *Copier) do(req *wire.MirrorRequest) (res wire.MirrorResponse, err error) {
	for {
		if c.client == nil {
			if c.client, err = c.dial(c.ctx); err != nil {
				return res, err
			}
			c.ownSession.Store(c.client.SessionID())
		}
		res, err = c.client.Mirror(c.ctx, req)
		switch {
		case err == nil:
			if res.Phase == wire.MirrorFollowing {
				c.applied.Store(res.Zxid)
			}
			return res, nil
		case errors.Is(err, client.ErrConnectionLoss):
			// On a new connection, a server accepts long requests only after a short one.
			_, _ = c.client.Mirror(c.ctx, &wire.MirrorRequest{Step: wire.MirrorStatus})
		case errors.Is(err, client.ErrSessionExpired):
			c.disconnect()
		default:
			return res, err
		}
		if c.ctx.Err() != nil {
			return res, c.ctx.Err()
		}
	}
}

// Close ends the connection to the cluster. The copy stays as it is.
func (c *Copier) Close() {
	_ = c.awaitBatch()
	c.disconnect()
}

func (c *Copier) disconnect() {
	if c.client != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.client.Close(ctx) // its session owns nothing
		c.client = nil
	}
}

// ErrInUse is returned if the cluster has znodes of its own.
var ErrInUse = errors.New("the cluster is not empty; copy to an empty cluster")

// awaitBatch waits for the batch in flight.
func (c *Copier) awaitBatch() error {
	if c.inFlight == nil {
		return nil
	}
	err := <-c.inFlight
	c.inFlight = nil
	return err
}

// errCopied means that no copy was begun, because another Copier has just completed one.
var errCopied = errors.New("another program has copied the ensemble to this cluster")

// copierIdleTimeout is how long an unfinished copy may go without progress before another Copier replaces it.
const copierIdleTimeout = 2 * time.Second

// awaitOthers waits while another Copier makes a copy. The commands 'migrate' and 'follow' may run at the same time,
// and without this wait they would interrupt each other forever. awaitOthers returns errCopied once the other copy is
// complete. It returns nil if there is no other copy, or if that copy makes no progress.
func (c *Copier) awaitOthers() error {
	before, err := c.Status()
	for changed := time.Now(); err == nil && before.Phase == wire.MirrorCopying && before.Zxid != c.copyID; {
		if time.Since(changed) > copierIdleTimeout {
			return nil
		}
		time.Sleep(pollPause)
		now, statusErr := c.Status()
		if err = statusErr; err == nil && now.Phase == wire.MirrorFollowing {
			return errCopied
		}
		if now != before {
			before, changed = now, time.Now()
		}
	}
	return err
}

// Begin removes an earlier copy, and begins a new one.
func (c *Copier) Begin() error {
	if _, err := c.begin(); err != nil {
		return err
	}
	return c.clear(false)
}

// Load replaces the cluster's tree by the files of a stopped ZooKeeper, and lets the cluster take over. The argument
// 'found' is the result of dir.Check.
func (c *Copier) Load(dir *zkfiles.Directory, found *zkfiles.LoadSummary) error {
	if _, err := c.begin(); err != nil {
		return err
	}
	if err := c.load(false, found.Zxid, func() error { return dir.ReadVerified(found, c) }); err != nil {
		return fmt.Errorf("the import failed, and the cluster does not serve clients; fix this and import again: %w", err)
	}
	return nil
}

// load completes a copy that has begun. The function 'fill' must pass all data to the Copier, up to the given last
// transaction. After an error, the cluster serves no clients.
func (c *Copier) load(endSessions bool, last int64, fill func() error) error {
	if err := c.clear(endSessions); err != nil {
		return err
	}
	if err := fill(); err != nil {
		return err
	}
	return c.TakeOver(last)
}

// begin marks the cluster's tree as an unfinished copy. It returns MirrorResponse.LeaseMs.
func (c *Copier) begin() (leaseMs int32, err error) {
	_ = c.awaitBatch() // an earlier copy may still have a batch in flight
	c.batch, c.step = c.batch[:0], wire.MirrorSessions
	if err := c.awaitOthers(); err != nil {
		return 0, err
	}
	c.lostACLs = zookeeper.LostACLs{}
	c.sessions.Store(0)
	c.nodes.Store(0)
	c.applied.Store(0)
	res, err := c.do(&wire.MirrorRequest{Step: wire.MirrorBegin, Replace: c.Replace})
	if errors.Is(err, client.ErrNotEmpty) {
		return 0, ErrInUse
	}
	if err != nil {
		return 0, err
	}
	c.copyID = res.Zxid
	return res.LeaseMs, c.forward()
}

// clear removes all znodes. If its argument is true, it also ends the cluster's sessions, which have seen those znodes.
func (c *Copier) clear(sessions bool) (err error) {
	for res := (wire.MirrorResponse{More: true}); res.More && err == nil; {
		res, err = c.do(&wire.MirrorRequest{Step: wire.MirrorClear, Copy: c.copyID, Replace: sessions})
	}
	return err
}

// forward tells the cluster where to send clients that it does not serve.
func (c *Copier) forward() error {
	if len(c.Forward) == 0 {
		return nil
	}
	_, err := c.do(&wire.MirrorRequest{Step: wire.MirrorForward, Entries: []byte(strings.Join(c.Forward, ","))})
	return err
}

// entryBytesMax limits an entry, because servers do not accept longer requests.
const entryBytesMax = 15 << 20

// errTooLong means that an entry exceeds entryBytesMax. Retrying does not help, so it ends the copy.
var errTooLong = errors.New("too long for zabkeeper")

func checkEntry(bytes int) error {
	if bytes > entryBytesMax {
		return fmt.Errorf("%w: %d bytes; the limit is %d", errTooLong, bytes, entryBytesMax)
	}
	return nil
}

// add appends an entry to the batch. It first sends the batch if that is for another step or would become too long.
func (c *Copier) add(step wire.MirrorStep, entry func([]byte) []byte) error {
	if c.step != step {
		if err := c.Flush(); err != nil {
			return err
		}
		c.step = step
	}
	before := len(c.batch)
	c.batch = entry(c.batch)
	if err := checkEntry(len(c.batch) - before); err != nil {
		return err
	}
	if before == 0 || len(c.batch) < batchBytes {
		return nil
	}
	newEntry := c.batch[before:]
	c.batch = c.batch[:before]
	if err := c.awaitBatch(); err != nil {
		return err
	}
	full := c.batch
	c.batch = append(c.spare[:0], newEntry...)
	c.spare = full
	c.inFlight = make(chan error, 1)
	go func(step wire.MirrorStep, done chan<- error) {
		_, err := c.do(&wire.MirrorRequest{Step: step, Copy: c.copyID, Entries: full})
		done <- err
	}(c.step, c.inFlight)
	return nil
}

// Flush sends the current batch, and waits until the cluster has applied it.
func (c *Copier) Flush() error {
	err := c.awaitBatch()
	if err == nil && len(c.batch) > 0 {
		_, err = c.do(&wire.MirrorRequest{Step: c.step, Copy: c.copyID, Entries: c.batch})
	}
	c.batch = c.batch[:0]
	return err
}

// Session implements zookeeper.Receiver.
func (c *Copier) Session(session *wire.MirrorSession) error {
	// The copied session can have the same id as the Copier's own session. Session ids are zxids, so a new cluster
	// reuses the ids of the cluster that was backed up.
	if int64(session.ID) == c.ownSession.Load() {
		if err := c.Flush(); err != nil {
			return err
		}
		c.disconnect()
		if _, err := c.Status(); err != nil { // opens a new session, which has a higher id
			return err
		}
	}
	c.sessions.Add(1)
	return c.add(wire.MirrorSessions, session.Append)
}

// Node implements zookeeper.Receiver.
func (c *Copier) Node(n *wire.MirrorNode) error {
	c.nodes.Add(1)
	c.lostACLs.Note(n)
	if err := c.add(wire.MirrorNodes, n.Append); err != nil {
		return fmt.Errorf("at %s: %w", n.Path, err)
	}
	return nil
}

// Copied implements zookeeper.Receiver.
func (c *Copier) Copied(zxid int64) error {
	if err := c.Flush(); err != nil {
		return err
	}
	_, err := c.do(&wire.MirrorRequest{Step: wire.MirrorFollow, Copy: c.copyID, Zxid: zxid, Readable: c.Readable})
	if errors.Is(err, client.ErrBadArguments) { // the first reply may have been lost, and the request repeated
		if res, err := c.Status(); err == nil && res.Phase == wire.MirrorFollowing && res.Zxid == zxid {
			return nil
		}
	}
	return err
}

// Transaction implements zookeeper.Receiver.
func (c *Copier) Transaction(zxid int64, entry []byte) error {
	entry = c.lostACLs.Mend(entry)
	err := c.add(wire.MirrorTransactions, func(b []byte) []byte { return wire.AppendBuffer(b, entry) })
	if err != nil {
		return fmt.Errorf("transaction 0x%x: %w", zxid, err)
	}
	return nil
}

// takeOverTime is how long the cluster may need to begin an epoch above the original's.
const takeOverTime = 10 * time.Second

// TakeOver makes the tree the cluster's own, if it has everything up to zxid. Then the cluster serves clients, and
// they keep their sessions.
func (c *Copier) TakeOver(zxid int64) error {
	if err := c.Flush(); err != nil {
		return err
	}
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		res, err := c.do(&wire.MirrorRequest{Step: wire.MirrorFinish, Zxid: zxid})
		if errors.Is(err, client.ErrMirrorBehind) {
			res, err = c.Status()
		}
		switch {
		case err != nil:
			return err
		// The cluster has taken over. This also covers an earlier attempt whose reply was lost.
		case res.Phase == wire.MirrorNone:
			c.nodes.Store(res.Nodes) // transactions have changed the number
			c.recordSource()
			return nil
		case res.Zxid != zxid || time.Since(began) > takeOverTime:
			return fmt.Errorf("the copy ends at transaction 0x%x, but the original at 0x%x: %w",
				res.Zxid, zxid, client.ErrMirrorBehind)
		}
	}
}
