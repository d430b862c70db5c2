package leaks

import (
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	loadPath       = "/load"
	sessionTimeout = 40 * time.Second
	// A writer sends so many requests, or about so many bytes, before it reads the replies.
	batchRequests = 100
	batchBytes    = 256 << 10
	// These limits keep a workload short. Large values fill the rest of the tree.
	znodesPerMB       = 270
	leakedSessionsMax = 3000
	// tables is the number of parents below loadPath.
	tables = 50
	// herdWatches is how many watches each client of the herd renews.
	herdWatches = 200
	// churnBytes is an eighth of what makes a snapshot due.
	churnBytes = 4 << 20
)

var openACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))

// load is the clients that drive the servers to their limits.
type load struct {
	workload
	t       *testing.T
	cluster *processes.Cluster
	servers []string
	secure  *tls.Config
	value   []byte // every value is a part of it
	writers []*writer
	leakers []*writer
	herd    []*writer // clients that connect at the same moment; see stampede
	znodes  int       // how many of the znodes that fill has created are rewritten and read later
}

func newLoad(t *testing.T, w workload, c *processes.Cluster, servers []string, secure *tls.Config) *load {
	l := &load{workload: w, t: t, cluster: c, servers: servers, secure: secure, value: make([]byte, 2*allSizes.most)}
	noise := 16 // of 256 bytes; the log of values that are all zeros would be too short to need a snapshot
	if w.random {
		noise = 256
	}
	source := rand.NewChaCha8([32]byte{})
	for piece := range slices.Chunk(l.value, 256) {
		_, _ = source.Read(piece[:min(noise, len(piece))])
	}
	for i := range w.writers {
		l.writers = append(l.writers, l.newWriter("127.0.0.1", i))
	}
	for i := range w.herdSize {
		l.herd = append(l.herd, l.newWriter("127.0.0.1", i))
	}
	first := l.writers[0]
	first.add(wire.OpCreate, &wire.CreateRequest{Path: []byte(loadPath), Data: l.value[:w.storm], ACL: openACL})
	for table := range int64(tables) {
		parent := l.parentPath(table)
		for _, path := range []string{wire.Parent(parent), parent} {
			first.add(wire.OpCreate, &wire.CreateRequest{Path: []byte(path), ACL: openACL})
		}
	}
	l.runConcurrently(l.writers, func(w *writer) error {
		w.add(wire.OpPing, nil)
		_, err := w.flush()
		return err
	})
	return l
}

func (l *load) newWriter(from string, number int) *writer {
	return &writer{load: l, from: from, server: l.servers[number%len(l.servers)], random: rand.New(rand.NewPCG(l.seed, uint64(number+1)))}
}

// runConcurrently lets clients work at the same time.
func (l *load) runConcurrently(clients []*writer, work func(*writer) error) {
	l.t.Helper()
	errs := make([]error, len(clients))
	var running sync.WaitGroup
	for i, w := range clients {
		running.Go(func() { errs[i] = work(w) })
	}
	running.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		l.t.Fatal(errs[i])
	}
}

// parentPath returns the parent of a znode of fill.
func (l *load) parentPath(number int64) string {
	return fmt.Sprintf("%s/%02d%s/parts", loadPath, number%tables, strings.Repeat("x", l.padding))
}

func (l *load) znodePath(number int64) []byte {
	return fmt.Appendf(nil, "%s/%08d", l.parentPath(number), number)
}

func (l *load) znodesMax() int64 { return int64(l.memoryMB * znodesPerMB) }

// fill creates znodes until the tree is full.
func (l *load) fill() {
	var next atomic.Int64
	var full atomic.Bool
	l.runConcurrently(l.writers, func(w *writer) error {
		for !full.Load() && (l.dense || next.Load() < l.znodesMax()) {
			for !w.hasBatch() {
				w.add(wire.OpCreate, &wire.CreateRequest{Path: l.znodePath(next.Add(1)), Data: w.value(l.sizes), ACL: openACL})
			}
			refused, err := w.flush()
			if err != nil {
				return err
			}
			if refused {
				full.Store(true)
			}
		}
		return nil
	})
	l.znodes = int(min(next.Load(), l.znodesMax()))
	l.topUp()
}

// topUp creates ever smaller znodes until the tree has no capacity for any of them.
func (l *load) topUp() {
	for _, size := range []int{250_000, 5000, 100} {
		request := &wire.CreateRequest{Path: []byte(loadPath + "/rest-"), Data: l.value[:size], ACL: openACL,
			Flags: wire.FlagPersistentSequential}
		l.runConcurrently(l.writers[:1], func(w *writer) error {
			return w.untilRefused(func() { w.add(wire.OpCreate, request) })
		})
	}
}

// rewrite gives the znodes of fill a new value. The servers refuse those that do not fit.
func (l *load) rewrite(s sizes) {
	var next atomic.Int64
	l.runConcurrently(l.writers, func(w *writer) error {
		for next.Load() < int64(l.znodes) {
			for !w.hasBatch() {
				w.add(wire.OpSetData, &wire.SetDataRequest{Path: l.znodePath(next.Add(1)), Data: w.value(s), Version: -1})
			}
			if _, err := w.flush(); err != nil {
				return err
			}
		}
		return nil
	})
}

// storm lets all writers set one large value at the same moment, and read it.
func (l *load) storm() {
	l.runConcurrently(l.writers, func(w *writer) error {
		w.add(wire.OpSetData, &wire.SetDataRequest{Path: []byte(loadPath), Data: l.value[:l.workload.storm], Version: -1})
		w.add(wire.OpGetData, &wire.PathWatchRequest{Path: []byte(loadPath), Watch: true})
		_, err := w.flush()
		return err
	})
}

// churn writes some megabytes to the log, and changes the parents of all znodes of fill. A snapshot that is being written then
// has them out of order.
func (l *load) churn() {
	l.runConcurrently(l.writers[:1], func(w *writer) error {
		for len(w.batch) < churnBytes {
			w.add(wire.OpSetData, &wire.SetDataRequest{Path: []byte(loadPath), Data: l.value[:l.workload.storm], Version: -1})
		}
		for table := range int64(tables) {
			w.add(wire.OpSetData, &wire.SetDataRequest{Path: []byte(l.parentPath(table)), Version: -1})
		}
		_, err := w.flush()
		return err
	})
}

// stampede lets the herd connect at the same moment, renew its watches, and read: all the same large value and list, and each a
// znode of its own.
func (l *load) stampede() {
	var watched []string
	for number := range int64(herdWatches) {
		watched = append(watched, string(l.znodePath(number+1)))
	}
	l.runConcurrently(l.herd, func(w *writer) error {
		w.add(wire.OpSetWatches, &wire.SetWatches{RelativeZxid: math.MaxInt64, Data: wire.NewStrings(watched...)})
		w.add(wire.OpGetData, &wire.PathWatchRequest{Path: []byte(loadPath), Watch: true})
		w.add(wire.OpGetChildren, &wire.PathWatchRequest{Path: []byte(l.parentPath(0)), Watch: true})
		w.add(wire.OpGetData, &wire.PathWatchRequest{Path: l.znodePath(1 + w.random.Int64N(int64(l.znodes)))})
		w.add(wire.OpCloseSession, nil)
		_, err := w.exchange()
		if err != nil && !l.sessions && !l.watches { // a leak can use up the capacity that it needs
			return fmt.Errorf("a client of the crowd was not served: %w", err)
		}
		return nil
	})
}

// leak fills the watches of two servers and the sessions of one, if the workload says so.
func (l *load) leak() {
	if l.watches {
		l.leakers = append(l.leakers, l.newWriter(watchesFrom, 0), l.newWriter(watchesFrom, 1))
		long := strings.Repeat("x", 4000)
		l.runConcurrently(l.leakers, func(w *writer) error {
			return w.untilRefused(func() {
				w.add(wire.OpExists, &wire.PathWatchRequest{Path: fmt.Appendf(nil, "/%x%s", w.random.Uint64(), long), Watch: true})
			})
		})
	}
	if !l.sessions {
		return
	}
	for range leakedSessionsMax / batchRequests {
		var batch []*writer
		for range batchRequests {
			batch = append(batch, l.newWriter(sessionsFrom, 0))
		}
		l.leakers = append(l.leakers, batch...)
		var refused atomic.Bool
		l.runConcurrently(batch, func(w *writer) error {
			if w.connect() != nil {
				refused.Store(true)
			}
			return nil
		})
		if refused.Load() {
			return
		}
	}
}

// close disconnects all clients of the load.
func (l *load) close() {
	for _, w := range slices.Concat(l.writers, l.leakers, l.herd) {
		w.disconnect()
	}
}

// writer is a client that sends batches of requests. It reconnects as libraries do, but sends no pings.
type writer struct {
	load         *load
	from, server string
	random       *rand.Rand
	conn         *rawclient.Conn // nil while it is not connected
	session      wire.ConnectResponse
	batch        []byte
	requests     int
}

func (w *writer) value(s sizes) []byte {
	return w.load.value[w.random.IntN(allSizes.most):][:min(s.random(w.random), allSizes.most)]
}

func (w *writer) add(op wire.OpCode, body rawclient.Record) {
	w.requests++
	w.batch = rawclient.AppendRequest(w.batch, int32(w.requests), op, body)
}

func (w *writer) hasBatch() bool { return w.requests >= batchRequests || len(w.batch) >= batchBytes }

// untilRefused sends the requests that add makes until a limit refuses one. It gives up at twice the server's memory.
func (w *writer) untilRefused(add func()) error {
	for sent := 0; sent < 2*w.load.memoryMB<<20; {
		for !w.hasBatch() {
			add()
		}
		sent += len(w.batch)
		refused, err := w.flush()
		if refused || err != nil {
			return err
		}
	}
	return errors.New("no limit has refused a leak")
}

// flush sends the batch, again if the connection breaks, and reports whether a limit has refused a request.
func (w *writer) flush() (refused bool, err error) {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); pause(w.load.t.Context()) {
		refused, err = w.exchange()
		if err == nil {
			w.batch = w.batch[:0]
			w.requests = 0
			return refused, nil
		}
		w.disconnect()
		if s := w.load.cluster.ServerAt(w.server); !s.Running() {
			return false, fmt.Errorf("server %d has died under load: %w", s.ID, err)
		}
	}
	return false, fmt.Errorf("a client of %s got no answers for two minutes: %w", w.server, err)
}

func (w *writer) exchange() (refused bool, err error) {
	if w.conn == nil {
		if err := w.connect(); err != nil {
			return false, err
		}
	}
	_ = w.conn.SetDeadline(time.Now().Add(sessionTimeout))
	if _, err := w.conn.Write(w.batch); err != nil {
		return false, err
	}
	for answered := 0; answered < w.requests; {
		header, _, err := w.conn.Reply()
		if err != nil {
			return false, err
		}
		if header.Xid != wire.XidEvent {
			answered++
		}
		refused = refused || header.Err == wire.ErrMarshalling
	}
	return refused, nil
}

// connect continues the session, or opens one.
func (w *writer) connect() error {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(w.from)}, Timeout: sessionTimeout}
	nc, err := dialer.Dial("tcp", w.server)
	if err != nil {
		return err
	}
	if w.load.secure != nil {
		nc = tls.Client(nc, w.load.secure)
	}
	w.conn = rawclient.New(nc, 4096)
	_ = nc.SetDeadline(time.Now().Add(sessionTimeout))
	answer, err := w.conn.Connect(&wire.ConnectRequest{TimeoutMs: int32(sessionTimeout.Milliseconds()),
		SessionID: w.session.SessionID, Password: w.session.Password[:]})
	if err != nil {
		return err
	}
	w.session = answer
	if answer.SessionID == 0 {
		return errors.New("the session has expired")
	}
	return nil
}

func (w *writer) disconnect() {
	if w.conn != nil {
		_ = w.conn.Close()
		w.conn = nil
	}
}
