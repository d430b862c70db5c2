package standin

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var (
	walks     = flag.Int("walks", 500, "the number of random walks")
	firstSeed = flag.Uint64("first", 0, "the seed of the first one")
	narrate   = flag.Bool("narrate", false, "print what each server does")
)

// program is what a machine runs.
type program int

const (
	nothing program = iota
	zooKeeper
	standIn
	zabkeeper // after the stand-in has ended
)

// machine has the files of one server, and its program.
type machine struct {
	id                zxid.ServerID
	log               []entry // ZooKeeper's transactions
	base              int     // how many of them came in one snapshot, so that the log cannot end among them
	accepted, current []byte  // its files
	runs              program
	zk                *fakeZooKeeper
	core              *Core
	lastSent          Status
	voted             Vote
	conn              *conn   // to a ZooKeeper
	snapshot          []entry // the last snapshot that has arrived
	isFounder         bool    // its data directory is that of a founder
}

func (m *machine) disk(t *testing.T) (d Disk, joined bool) {
	t.Helper()
	accepted, err := strconv.Atoi(string(m.accepted))
	require.NoError(t, err)
	joined, err = d.ReadCurrentEpoch(m.current)
	require.NoError(t, err)
	d.Accepted = zxid.Epoch(accepted)
	d.Last, d.Digest = m.end()
	return d, joined
}

func (m *machine) end() (last zxid.Zxid, digest uint64) {
	for _, e := range m.log {
		last = e.zxid
		digest = digest*31 + uint64(e.zxid) + e.content
	}
	return last, digest
}

// epochs returns the numbers that ZooKeeper reads. It does not start if the first line is not a number.
func (m *machine) epochs() (accepted, current int, ok bool) {
	line, _, _ := bytes.Cut(m.current, []byte("\n"))
	current, err := strconv.Atoi(string(line))
	accepted, _ = strconv.Atoi(string(m.accepted))
	return accepted, current, err == nil
}

// world is an ensemble in which an operator replaces servers, and puts some back, while all of them fail at random.
type world struct {
	t             *testing.T
	random        *rand.Rand
	now           clock.Millis
	machines      []*machine
	links         map[[2]int][]*Status // between stand-ins: the statuses in flight; nil if there is no connection
	votesInFlight map[[2]int][]Vote    // the votes in flight between ZooKeeper's election ports
	conns         []*conn              // to quorum ports
	opened        uint64               // connections so far, for their ids
	loans         int                  // how often a stand-in has sent a ZooKeeper its tree
	staysOff      int                  // a machine that stays off; -1 for none
	committed     []entry              // acknowledged to ZooKeeper's clients
	founding      *Founding            // of the cluster that exists
	faultRarity   int                  // how rarely something fails
	settle        clock.Millis
	side          []int // each machine's side of a network partition
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), now: 1, links: map[[2]int][]*Status{}, votesInFlight: map[[2]int][]Vote{}}
	w.faultRarity, w.settle = 1+w.random.IntN(12), []clock.Millis{3000, 100_000}[w.random.IntN(2)]
	w.side, w.staysOff = make([]int, 5), -1
	for i := range []int{3, 3, 5}[w.random.IntN(3)] {
		w.machines = append(w.machines, &machine{id: zxid.ServerID(i + 1), accepted: []byte("0"), current: []byte("0")})
	}
	for i := range w.machines {
		w.startZooKeeper(i)
	}
	return w
}

func (w *world) index(id zxid.ServerID) int { return int(id) - 1 }

// difference describes how a log differs from what clients were told.
func difference(log, committed []entry) string {
	n := 0
	for n < min(len(log), len(committed)) && log[n] == committed[n] {
		n++
	}
	return fmt.Sprintf("%v after %d transactions, but clients were told that %v are stored", log[n:], n, committed[n:])
}

// commit checks that what clients were told stays.
func (w *world) commit(log []entry) {
	n := min(len(log), len(w.committed))
	if !slices.Equal(log[:n], w.committed[:n]) {
		w.t.Fatalf("a leader commits %v", difference(log, w.committed))
	}
	if w.founding != nil {
		w.t.Fatal("ZooKeepers serve clients beside the new cluster")
	}
	if *narrate {
		fmt.Printf("%6d committed %v\n", w.now, log[max(0, len(log)-3):])
	}
	if len(log) > n {
		w.committed = slices.Clone(log)
	}
}

func (w *world) majority() int { return len(w.machines)/2 + 1 }

// start runs a stand-in on a machine.
func (w *world) start(i int) {
	machine := w.machines[i]
	disk, joined := machine.disk(w.t)
	if joined {
		machine.runs = zabkeeper
		return
	}
	o := Options{Self: machine.id, Settle: w.settle, Patience: 3 * w.settle,
		Incarnation: zab.Incarnation{byte(machine.id), byte(w.random.IntN(256)), 1}}
	binary.BigEndian.PutUint64(o.Cluster[:], w.random.Uint64())
	for _, other := range w.machines {
		o.Members = append(o.Members, zab.Member{ID: other.id, Voter: true})
	}
	w.trace(i, "starts as a stand-in with %+v", disk)
	machine.runs, machine.core = standIn, New(o, disk)
	machine.lastSent, machine.voted = machine.core.Status(), machine.core.Vote()
	machine.core.Tick(w.now)
}

func (w *world) trace(i int, format string, args ...any) {
	if *narrate {
		fmt.Printf("%6d server %d "+format+"\n", append([]any{w.now, i + 1}, args...)...)
	}
}

func (w *world) stop(i int) {
	w.trace(i, "stops; program %d", w.machines[i].runs)
	if w.machines[i].core != nil && w.machines[i].runs == standIn {
		w.work(i, true)
	}
	w.machines[i].runs, w.machines[i].core, w.machines[i].zk, w.machines[i].conn = nothing, nil, nil, nil
	w.isolate(i)
}

func (w *world) isolate(i int) {
	for j := range w.machines {
		w.cut(i, j)
	}
}

// cut ends all connections between two servers.
func (w *world) cut(i, j int) {
	for _, l := range [][2]int{{i, j}, {j, i}} {
		to, from := w.machines[l[1]], w.machines[l[0]].id
		if _, is := w.links[l]; is {
			delete(w.links, l)
			if to.runs == standIn {
				to.core.Lost(from)
			}
		}
		if _, is := w.votesInFlight[l]; is {
			delete(w.votesInFlight, l)
			if to.runs == standIn {
				to.core.LostVoter(from)
			}
		}
	}
	for _, connection := range slices.Clone(w.conns) {
		if connection.from == i && connection.to == j || connection.from == j && connection.to == i {
			w.hangUp(connection)
		}
	}
}

// connect opens a connection to a quorum port, if a leader listens there.
func (w *world) connect(from, to int, attempt uint64) *conn {
	m := w.machines[to]
	if w.side[from] != w.side[to] || m.runs != standIn && (m.runs != zooKeeper || m.zk.vote.State != VoteLeading) {
		return nil
	}
	w.opened++
	connection := &conn{from: from, to: to, attempt: attempt, id: w.opened}
	w.conns = append(w.conns, connection)
	return connection
}

func (w *world) hangUp(connection *conn) {
	i := slices.Index(w.conns, connection)
	if i < 0 {
		return
	}
	w.conns = slices.Delete(w.conns, i, i+1)
	switch m := w.machines[connection.from]; {
	case m.runs == zooKeeper && m.zk.conn == connection:
		m.zk.conn = nil
		m.zk.look()
	case m.runs == standIn && m.conn == connection:
		m.conn = nil
		m.core.Disconnected(connection.attempt)
	}
	if m := w.machines[connection.to]; m.runs == standIn {
		m.core.Gone(connection.id)
	}
}

// connectElection connects two election ports. At least one of the servers is a ZooKeeper.
func (w *world) connectElection(i, j int) {
	a, b := w.machines[i], w.machines[j]
	if _, is := w.votesInFlight[[2]int{i, j}]; is || i == j || w.side[i] != w.side[j] || a.runs != zooKeeper ||
		b.runs != zooKeeper && b.runs != standIn {
		return
	}
	w.votesInFlight[[2]int{i, j}] = []Vote{a.zk.vote}
	if b.runs == standIn {
		w.votesInFlight[[2]int{j, i}] = []Vote{b.core.Vote()}
	} else {
		w.votesInFlight[[2]int{j, i}] = []Vote{b.zk.vote}
	}
}

func (w *world) sendVote(from, to int, v Vote) {
	if q, is := w.votesInFlight[[2]int{from, to}]; is {
		w.votesInFlight[[2]int{from, to}] = append(q, v)
	}
}

// flushOutput sends a stand-in's status, votes and packets, and ends it if it has ended.
func (w *world) flushOutput(i int) {
	machine := w.machines[i]
	if machine.runs != standIn {
		return
	}
	if s := machine.core.Status(); s != machine.lastSent {
		machine.lastSent = s
		w.trace(i, "tells %+v", s)
		for j := range w.machines {
			if q := w.links[[2]int{i, j}]; q != nil {
				w.links[[2]int{i, j}] = append(q, &s)
			}
		}
	}
	if v := machine.core.Vote(); v != machine.voted {
		machine.voted = v
		w.trace(i, "votes %+v", v)
		for j := range w.machines {
			w.sendVote(i, j, v)
		}
	}
	target := machine.core.Target()
	if connection := machine.conn; connection != nil && connection.attempt != target.Attempt {
		machine.conn = nil
		w.hangUp(connection)
	}
	if machine.conn == nil && target.Server != 0 {
		if machine.conn = w.connect(i, w.index(target.Server), target.Attempt); machine.conn == nil {
			machine.core.Disconnected(target.Attempt)
		} else {
			machine.core.Connected(target.Attempt)
		}
	}
	for _, p := range machine.core.Packets() {
		machine.conn.up = append(machine.conn.up, packet{Packet: p})
	}
	for _, s := range machine.core.Sends() {
		if at := slices.IndexFunc(w.conns, func(connection *conn) bool { return connection.id == s.Link }); at >= 0 {
			w.lend(machine, w.conns[at], &s)
		}
	}
	if machine.core.Status().Role == Ended && w.random.IntN(4) == 0 {
		w.leave(i)
	}
}

func (w *world) lend(m *machine, connection *conn, s *Send) {
	if s.Copy {
		w.loans++
		last, _ := m.end()
		connection.down = append(connection.down, packet{Packet{Kind: Snapshot, Zxid: int64(last), Data: nil}, slices.Clone(m.log)})
	}
	for _, p := range s.Packets {
		connection.down = append(connection.down, packet{Packet: p})
	}
	if s.Close {
		w.hangUp(connection)
	}
}

// leave checks the invariant: the new cluster has every write that ZooKeeper has acknowledged, and is the only one.
func (w *world) leave(i int) {
	machine := w.machines[i]
	disk := machine.core.Status().Disk
	if !machine.core.Joined() {
		if w.founding == nil {
			w.founding = disk.Founding
		}
		if !bytes.Equal(w.founding.Config, disk.Founding.Config) || w.founding.Epoch != disk.Founding.Epoch {
			w.t.Fatalf("server %d is in another cluster", machine.id)
		}
		if len(machine.log) < len(w.committed) || !slices.Equal(machine.log[:len(w.committed)], w.committed) {
			w.t.Fatalf("server %d has %v", machine.id, difference(machine.log, w.committed))
		}
		if disk.Founding.Zxid() <= disk.Last || disk.Accepted < disk.Founding.Epoch {
			w.t.Fatalf("the new cluster continues with %v, but clients have seen %v", disk.Founding.Zxid(), disk.Last)
		}
		machine.isFounder = disk.Founding.isFounder(machine.id)
	}
	if _, _, ok := machine.epochs(); ok {
		w.t.Fatalf("server %d serves clients, and ZooKeeper can start there", machine.id)
	}
	machine.runs = zabkeeper
	w.isolate(i)
}

// work carries out a piece of disk work, or only a part of it if the server crashes.
func (w *world) work(i int, crash bool) {
	machine := w.machines[i]
	todo := machine.core.Work()
	if todo == nil {
		return
	}
	if s := machine.core.self; s.Obstacle != "" && todo.Disk.Founding != nil {
		machine.core.Failed(s.Disk.Last, s.Disk.Digest)
		return
	}
	if !w.updateLog(machine, todo, crash) || crash && w.random.IntN(2) == 0 {
		return
	}
	machine.accepted = strconv.AppendUint(nil, uint64(todo.Disk.Accepted), 10)
	if crash && w.random.IntN(2) == 0 {
		return
	}
	machine.current = todo.Disk.CurrentEpochFile()
	if todo.Joined {
		machine.current = todo.Disk.JoinedFile()
	}
	if crash {
		return
	}
	_, digest := machine.end()
	machine.core.Done(digest)
}

// updateLog does the part of the work that changes the log. It returns false if the server crashes or fails.
func (w *world) updateLog(m *machine, todo *Work, crash bool) bool {
	if todo.Copy != 0 {
		from := w.machines[todo.Copy-1]
		last, digest := from.end()
		if w.links[[2]int{int(todo.Copy - 1), w.index(m.id)}] == nil || last != todo.Disk.Last || digest != todo.Disk.Digest {
			m.core.Failed(m.core.self.Disk.Last, m.core.self.Disk.Digest)
			return false
		}
		if crash && w.random.IntN(2) == 0 {
			return false
		}
		m.log, m.base = slices.Clone(from.log), len(from.log)
	}
	if crash && w.random.IntN(2) == 0 {
		return false
	}
	if todo.Snapshot {
		m.log, m.base = slices.Clone(m.snapshot), len(m.snapshot)
	}
	if todo.Truncate {
		end := 0
		for end < len(m.log) && m.log[end].zxid <= todo.Disk.Last {
			end++
		}
		if end < m.base || end > 0 && m.log[end-1].zxid != todo.Disk.Last {
			w.trace(w.index(m.id), "has no %v", todo.Disk.Last)
			m.core.Missing()
			return false
		}
		m.log = m.log[:end]
	}
	for _, t := range todo.Append {
		if crash && w.random.IntN(3) == 0 {
			return false
		}
		m.log = append(m.log, entry{t.Zxid, binary.BigEndian.Uint64(t.Data)})
	}
	return true
}

// togglePartition divides the network, or makes it whole again.
func (w *world) togglePartition() {
	whole := w.random.IntN(2) == 0
	for i := range w.machines {
		if w.side[i] = w.random.IntN(2); whole {
			w.side[i] = 0
		}
	}
	for i := range w.machines {
		for j := range i {
			if w.side[i] != w.side[j] {
				w.cut(i, j)
			}
		}
	}
}

func (w *world) step(chaos bool) {
	i, j := w.random.IntN(len(w.machines)), w.random.IntN(len(w.machines))
	machine := w.machines[i]
	if chaos = chaos && w.random.IntN(4*w.faultRarity) == 0; chaos && w.random.IntN(4) == 0 {
		w.now += clock.Millis(w.random.IntN(500))
	}
	switch roll := w.random.IntN(100); {
	case chaos && roll < 6 && machine.runs != zabkeeper:
		w.stop(i)
	case chaos && roll < 8:
		w.cut(i, j)
	case chaos && roll < 9:
		w.togglePartition()
	case chaos && roll < 11 && machine.runs == standIn:
		machine.core.Obstacle("a full disk")
	case !chaos && roll == 99 && machine.runs == standIn:
		machine.core.Obstacle("")
	case chaos && roll < 15 && machine.runs == nothing:
		if _, _, ok := machine.epochs(); ok {
			w.startZooKeeper(i) // an operator puts it back
		}
	case roll < 3 && machine.runs == nothing && w.staysOff != i:
		w.start(i)
	case roll < 25 && i != j && w.links[[2]int{i, j}] == nil && w.side[i] == w.side[j] && machine.runs == standIn &&
		w.machines[j].runs == standIn:
		s := machine.core.Status()
		w.links[[2]int{i, j}] = []*Status{&s}
	case roll < 25:
		w.connectElection(i, j)
	case roll < 30 && machine.runs == zabkeeper && w.side[i] == w.side[j] && w.machines[j].runs == standIn && w.founding != nil:
		w.machines[j].core.Exists(w.founding.Cluster())
		w.flushOutput(j)
	case roll < 40:
		w.now += clock.Millis(w.random.IntN(int(w.settle / 150)))
		w.tick(i)
	case roll < 60 && machine.runs == standIn:
		w.work(i, false)
	default:
		w.deliver(i, j)
	}
	w.flushOutput(i)
}

func (w *world) tick(i int) {
	switch m := w.machines[i]; m.runs {
	case standIn:
		m.core.Tick(w.now)
		if m.core.Vote().State == VoteLooking && w.random.IntN(4) == 0 { // it asks again
			for j := range w.machines {
				w.sendVote(i, j, m.core.Vote())
			}
		}
	case zooKeeper:
		if m.zk.tick(); w.random.IntN(2) == 0 {
			m.zk.write()
		}
	default:
	}
}

// deliver delivers what is in flight from one server to another.
func (w *world) deliver(i, j int) {
	to, l := w.machines[j], [2]int{i, j}
	if q := w.links[l]; len(q) > 0 && to.runs == standIn {
		w.links[l] = q[1:]
		to.core.Hear(w.machines[i].id, q[0])
		w.flushOutput(j)
	}
	if q := w.votesInFlight[l]; len(q) > 0 {
		if w.votesInFlight[l] = q[1:]; to.runs == zooKeeper {
			to.zk.receiveVote(i, q[0])
		} else if to.core.HearVote(w.machines[i].id, q[0]); q[0].State == VoteLooking && to.core.Vote().State != VoteLooking {
			w.sendVote(j, i, to.core.Vote())
		}
		w.flushOutput(j)
	}
	for _, connection := range slices.Clone(w.conns) {
		for n := w.random.IntN(4); n > 0 && connection.from == i && connection.to == j && len(connection.up) > 0 &&
			slices.Contains(w.conns, connection); n-- {
			p := connection.up[0]
			connection.up = connection.up[1:]
			if to.runs == standIn {
				w.trace(j, "is asked %d %x by %d", p.Kind, p.Zxid, i+1)
				to.core.ReceiveFrom(connection.id, p.Packet)
				w.flushOutput(j)
			} else {
				to.zk.serve(connection, &p.Packet)
			}
		}
		for n := w.random.IntN(4); n > 0 && connection.from == j && connection.to == i && len(connection.down) > 0 &&
			slices.Contains(w.conns, connection); n-- {
			p := connection.down[0]
			if connection.down = connection.down[1:]; to.runs == zooKeeper {
				to.zk.receive(p)
				continue
			}
			if p.Kind == Snapshot {
				to.snapshot = p.history
			}
			w.trace(j, "gets %d %x from %d", p.Kind, p.Zxid, i+1)
			to.core.Receive(connection.attempt, p.Packet)
			w.flushOutput(j)
		}
	}
}

// advise lets the operator start the servers that the founding record names. Only they can tell whether the cluster exists.
func (w *world) advise() {
	for _, m := range w.machines {
		if m.runs != standIn || m.core.Status().Disk.Founding == nil {
			continue
		}
		w.staysOff = -1
		for i, other := range w.machines {
			if other.runs == zooKeeper && m.core.Status().Disk.Founding.isFounder(other.id) {
				w.stop(i)
				w.start(i)
			}
		}
	}
}

// checkLiveness checks that a leader accepts writes, or the new cluster exists, soon after the last failure.
func (w *world) checkLiveness() {
	if i := w.random.IntN(len(w.machines)); w.random.IntN(3) > 0 && w.machines[i].runs != zabkeeper {
		w.stop(i)
		w.staysOff = i
	}
	for i, m := range w.machines {
		if w.staysOff == i {
			continue
		}
		if _, _, ok := m.epochs(); ok && m.runs == nothing && w.random.IntN(2) == 0 {
			w.startZooKeeper(i)
		} else if m.runs == nothing {
			w.start(i)
		}
	}
	writes := len(w.committed)
	for n := range 30_000 {
		if w.founding != nil || len(w.committed) > writes {
			return
		}
		if w.step(false); n%5000 == 4999 {
			w.advise()
		}
	}
	for i, m := range w.machines {
		if w.t.Logf("server %d runs %d", i+1, m.runs); m.runs == standIn {
			w.t.Logf("%+v, vote %+v", m.core.Status(), m.core.Vote())
		} else if m.runs == zooKeeper {
			w.t.Logf("vote %+v, epoch %d, rank %x", m.zk.vote, m.zk.epoch, m.zk.rankNow())
		}
	}
	w.t.Fatal("no server accepts writes")
}

// TestRandomWalk: whatever fails, and however the operator changes between the programs, every acknowledged write is in the
// one cluster that the stand-ins found. At the end, they do found one.
func TestRandomWalk(t *testing.T) {
	founded, writes, loans := 0, 0, 0
	for n := range uint64(*walks) {
		seed := *firstSeed + n
		w := newWorld(t, seed)
		if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w.t = t
			for range 6000 {
				w.step(true)
			}
			loans += w.loans
			if writes += len(w.committed); w.founding != nil {
				founded++
			}
			w.side = make([]int, 5)
			if w.settle < 10_000 { // otherwise a server may be slower than all time limits
				w.checkLiveness()
				w.staysOff = -1
			}
			for i, m := range w.machines {
				if m.runs == zooKeeper {
					w.stop(i)
				}
			}
			founders, left := 0, 0
			for n := 0; n < 100_000 && left < len(w.machines); n++ {
				w.step(false)
				founders, left = 0, 0
				for _, m := range w.machines {
					if m.runs == zabkeeper {
						left++
					}
					if m.isFounder {
						founders++
					}
				}
			}
			if left < len(w.machines) || founders < w.majority() {
				for _, m := range w.machines {
					if m.runs == standIn {
						s := m.core.Status()
						t.Logf("server %d: %+v, work %+v, peers %d, since %d, now %d", m.id, s, m.core.Work(), len(m.core.peers),
							m.core.waitingSince, w.now)
					}
				}
				t.Errorf("%d of %d servers have left the ensemble, %d with a vote", left, len(w.machines), founders)
			}
		}) {
			return
		}
	}
	t.Logf("%d clusters were founded between failures, with %d writes and %d loans", founded, writes, loans)
}
