package engine

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// bootWithData returns a lone server with several snapshots and log segments, and its log.
func bootWithData(t *testing.T, fsys vfs.FS) (*machine, *bytes.Buffer) {
	t.Helper()
	log := &bytes.Buffer{}
	m := bootMachine(t, fsys, func(o *Options) { o.Log, o.SnapshotRecords = zerolog.New(log).Level(zerolog.WarnLevel), 4000 }, Member{ID: 1, Voter: true})
	m.run(time.Second)
	for range 220 {
		m.create(50)
		m.run(2 * TickEvery)
	}
	m.run(time.Second)
	return m, log
}

// storedFile returns the oldest (0) or newest (-1) file that matches prefix, which is a directory, a space, and the start of a
// name.
func storedFile(t *testing.T, fsys vfs.FS, prefix string, which int) string {
	t.Helper()
	dir, start, _ := strings.Cut(prefix, " ")
	names, err := fsys.List(dir)
	var found []string
	for _, name := range names {
		if strings.HasPrefix(name, start) {
			found = append(found, dir+"/"+name)
		}
	}
	if len(found) < 1-which {
		t.Fatalf("too few files in %s: %v, %v", dir, names, err)
	}
	return found[(len(found)+which)%len(found)]
}

func TestDamageIsFoundAndReplaced(t *testing.T) {
	const deleted = -1
	for name, test := range map[string]struct {
		files  string
		which  int
		offset int64
	}{
		"newest snapshot":     {"/data/snap snapshot.", -1, 500},
		"older snapshot":      {"/data/snap snapshot.", 0, 20},
		"deleted snapshot":    {"/data/snap snapshot.", -1, deleted},
		"old log segment":     {"/data/log log.", 0, 600},
		"active log segment":  {"/data/log log.", -1, 600},
		"header of a segment": {"/data/log log.", -1, 40},
		"deleted segment":     {"/data/log log.", 0, deleted},
		"deleted active one":  {"/data/log log.", -1, deleted},
		"identity":            {"/data identity", 0, 20},
		"deleted identity":    {"/data identity", 0, deleted},
		"deleted promises":    {"/data meta", 0, deleted},
		"promises":            {"/data meta", 0, 4096 + 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fsys := vfs.NewMemory()
			m, log := bootWithData(t, fsys)
			file := storedFile(t, fsys, test.files, test.which)
			damage := func() error { return fsys.FlipBit(file, test.offset) }
			if test.offset == deleted {
				damage = func() error { return fsys.Remove(file) }
			}
			require.NoError(t, damage())
			m.run(3 * scrubPauseMin)
			if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, file[strings.LastIndex(file, "/")+1:]) {
				t.Errorf("want one line about %s:\n%s", file, text)
			}
			m.create(1)
			m.run(time.Second)
			checkFiles(t, fsys)
			want := m.state.Current().Tree.Digest()
			require.NoError(t, m.e.disk.Close(true))
			if bootMachine(t, fsys, nil, Member{ID: 1, Voter: true}).state.Current().Tree.Digest() != want {
				t.Error("the tree differs after a restart")
			}
		})
	}
}

// Until a snapshot has its records, the rest of a damaged segment is the only copy on this disk.
func TestDamagedSegmentOutlastsFailingSnapshots(t *testing.T) {
	memory, broken := vfs.NewMemory(), false
	m, _ := bootWithData(t, vfs.Faulty{Base: memory, Hook: func(op vfs.Op, name string) error {
		if broken && op == vfs.OpCreate && strings.Contains(name, "/snap") {
			return syscall.EIO
		}
		return nil
	}})
	broken = true
	file := storedFile(t, memory, "/data/log log.", -1)
	require.NoError(t, memory.FlipBit(file, 600))
	m.run(3 * scrubPauseMin)
	if _, err := memory.Stat(file); err != nil || m.e.disk.Damage().Err == nil {
		t.Fatalf("without a snapshot: %v, damage %v", err, m.e.disk.Damage().Err)
	}
	if problem := m.e.HealthProblem(); !strings.Contains(problem, "damaged") {
		t.Errorf("the status says %q", problem)
	}
	broken = false
	m.run(3 * scrubPauseMin)
	if problem := m.e.HealthProblem(); problem != "" {
		t.Errorf("in the end, the status says %q", problem)
	}
	checkFiles(t, memory)
}

// With slow syncs, new records are always waiting when the log writer returns from the last ones.
func TestBusyWriterTrimsAndRepairs(t *testing.T) {
	fsys := vfs.NewMemory()
	m, _ := bootWithData(t, fsys)
	oldest := storedFile(t, fsys, "/data/log log.", 0)
	require.NoError(t, fsys.FlipBit("/data/identity", 20))
	for end := m.now + 2*scrubPauseMin; m.now < end; m.now += TickEvery {
		m.create(6)
		for m.e.Step().State == worker.Again {
		}
		m.workers = slices.DeleteFunc(m.workers, func(w worker.Worker) bool { return w.Step().State == worker.Done })
	}
	if storedFile(t, fsys, "/data/log log.", 0) == oldest {
		t.Errorf("%s was not removed", oldest)
	}
	if err := m.e.disk.Damage().Err; err != nil || m.e.Counters.Scrubs.Load() == 0 {
		t.Errorf("after %d scrubs: %v", m.e.Counters.Scrubs.Load(), err)
	}
}

func checkFiles(t *testing.T, fsys vfs.FS) {
	t.Helper()
	_, _, err := wal.ForEachCommittedRecord(fsys, "/data/log", func(record.Record) error { return nil })
	assert.NoError(t, err)
	list, err := snapshot.List(fsys, "/data/snap")
	for i := 0; err == nil && i < len(list); i++ {
		err = snapshot.Verify(fsys, "/data/snap", list[i].Name)
	}
	assert.NoError(t, err)
}

// snapshotTransport is a transport whose transfers end with err.
type snapshotTransport struct {
	noopTransport
	err   error
	files [][]byte
}

func (p *snapshotTransport) IsConnected(zxid.ServerID) bool { return true }

func (p *snapshotTransport) SendSnapshot(_ zab.LinkID, _ zxid.Zxid, file io.ReaderAt, size int64, done func(error)) {
	b, _ := io.ReadAll(io.NewSectionReader(file, 0, size))
	p.files = append(p.files, b)
	done(p.err)
}

// askForSnapshot acts like the core of a leader whose follower on this link needs a snapshot.
func (m *machine) askForSnapshot(id zab.LinkID) {
	m.e.sending.awaits = func(link zab.LinkID) bool { return link == id }
	m.e.queueSnapshotTransfer(id)
}

// A follower that has got records in the meantime would lose them to the snapshot.
func TestSnapshotIsSentOnlyWhileItIsAwaited(t *testing.T) {
	var m *machine
	opens, triggeringOpen := 0, 0
	m, _ = bootWithData(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, name string) error {
		if op != vfs.OpOpen || !strings.Contains(name, "/snap/") {
			return nil
		}
		opens++
		if opens == triggeringOpen {
			m.e.sending.awaits = func(zab.LinkID) bool { return false }
		}
		return nil
	}})
	transport := &snapshotTransport{}
	m.e.SetTransport(transport)
	triggeringOpen = opens + 2 // the first one checks the file
	m.e.Post(func() { m.askForSnapshot(7) })
	m.run(time.Second)
	if opens != triggeringOpen || len(transport.files) != 0 || len(m.e.sending.waiting) != 0 {
		t.Errorf("%d of %d opens, %d transfers, %d links wait", opens, triggeringOpen, len(transport.files), len(m.e.sending.waiting))
	}
}

// The log may be trimmed while the file is opened. The records after the snapshot could then not be sent.
func TestSnapshotIsSentOnlyIfTheLogContinuesIt(t *testing.T) {
	var m *machine
	opens, triggeringOpen := 0, 0
	fsys := vfs.NewMemory()
	m, _ = bootWithData(t, vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, name string) error {
		if op != vfs.OpOpen || !strings.Contains(name, "/snap/") {
			return nil
		}
		opens++
		if opens == triggeringOpen {
			m.e.Post(func() { m.e.replica.Core().Rebased(m.e.state.Applied()) })
		}
		return nil
	}})
	m.create(1)
	m.run(2 * TickEvery)
	transport := &snapshotTransport{}
	m.e.SetTransport(transport)
	triggeringOpen = opens + 2 // the first one checks the file
	m.e.Post(func() { m.askForSnapshot(7) })
	m.run(time.Second)
	if z, base := m.e.disk.NewestSnapshotIfIntact(), m.e.replica.Core().Base(); z < base {
		t.Fatalf("the newest snapshot is of %s, but the log begins after %s", z, base)
	}
	newest, err := vfs.ReadFile(fsys, storedFile(t, fsys, "/data/snap snapshot.", -1), 1<<30)
	if err != nil || len(transport.files) != 1 || !bytes.Equal(transport.files[0], newest) {
		t.Errorf("%d snapshots were sent, want only the fresh one; %v", len(transport.files), err)
	}
}

func TestDamagedSnapshotIsNotSent(t *testing.T) {
	fsys := vfs.NewMemory()
	m, _ := bootWithData(t, fsys)
	transport := &snapshotTransport{}
	m.e.SetTransport(transport)
	require.NoError(t, fsys.FlipBit(storedFile(t, fsys, "/data/snap snapshot.", -1), 500))
	m.e.Post(func() { m.askForSnapshot(7) })
	m.run(time.Second)
	checkFiles(t, fsys)
	good, err := vfs.ReadFile(fsys, storedFile(t, fsys, "/data/snap snapshot.", -1), 1<<30)
	if err != nil || len(transport.files) != 1 || !bytes.Equal(transport.files[0], good) {
		t.Errorf("%d snapshots were sent, want only the fresh one; %v", len(transport.files), err)
	}
}

func TestFailingTransfersBackOff(t *testing.T) {
	m, log := bootWithData(t, vfs.NewMemory())
	transport := &snapshotTransport{err: io.EOF}
	m.e.SetTransport(transport)
	for end := m.now + time.Minute; m.now < end; m.run(2 * TickEvery) {
		if len(m.e.sending.waiting) == 0 { // the follower asks again at once
			m.e.Post(func() { m.askForSnapshot(7) })
		}
	}
	if sent, lines := len(transport.files), strings.Count(log.String(), "\n"); sent < 5 || sent > 15 || lines < 1 || lines > 5 {
		t.Errorf("%d transfers and %d lines in a minute", sent, lines)
	}
}

// TestFollowerWaitsForAFailingSnapshot: the leader neither tries all the time, nor forgets the follower.
func TestFollowerWaitsForAFailingSnapshot(t *testing.T) {
	tried, broken := 0, true
	m := bootMachine(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, name string) error {
		if op != vfs.OpCreate || !strings.Contains(name, "/snap") || !broken {
			return nil
		}
		tried++
		return syscall.EIO
	}}, nil, Member{ID: 1, Voter: true})
	transport := &snapshotTransport{}
	m.e.SetTransport(transport)
	m.run(time.Second)
	m.e.Post(func() { m.askForSnapshot(7) })
	m.run(time.Minute)
	broken = false
	if m.run(snapshotRetry); tried < 2 || tried > 8 || len(transport.files) != 1 {
		t.Errorf("%d attempts in a minute, and then %d transfers", tried, len(transport.files))
	}
}

func TestScrubIsPaced(t *testing.T) {
	m, _ := bootWithData(t, vfs.NewMemory())
	w := &scrubber{e: m.e, scrub: m.e.disk.ScrubAll(), paced: true, done: func(int64) {}}
	began := m.now
	for range 1000 {
		m.now = max(m.now, w.Step().At)
	}
	if took := m.now - began; w.bytesRead == 0 || took < scrubDuration(w.bytesRead)*99/100 {
		t.Errorf("it read %d bytes in %s", w.bytesRead, took)
	}
}

// TestServerStartsDespiteUnneededDamagedFiles: a server starts if it needs nothing of what is damaged, and then replaces that.
func TestServerStartsDespiteUnneededDamagedFiles(t *testing.T) {
	for name, damage := range map[string]func(*testing.T, *vfs.Memory) (*machine, string){
		"log before the snapshot": func(t *testing.T, fsys *vfs.Memory) (*machine, string) {
			m, _ := bootWithData(t, fsys)
			return m, storedFile(t, fsys, "/data/log log.", 0)
		},
		"the only snapshot": func(t *testing.T, fsys *vfs.Memory) (*machine, string) {
			m := bootMachine(t, fsys, nil, Member{ID: 1, Voter: true})
			m.run(time.Second)
			m.create(150)
			m.run(time.Second)
			return m, storedFile(t, fsys, "/data/snap snapshot.", 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMemory()
			m, file := damage(t, fsys)
			want := m.state.Current().Tree.NodeCount()
			require.NoError(t, m.e.disk.Close(true))
			require.NoError(t, fsys.FlipBit(file, 600))
			m = bootMachine(t, fsys, func(o *Options) { o.SnapshotRecords = 1 << 20 }, Member{ID: 1, Voter: true})
			m.run(3 * time.Second)
			checkFiles(t, fsys)
			if got := m.state.Current().Tree.NodeCount(); got != want {
				t.Errorf("%d znodes, want %d", got, want)
			}
		})
	}
}

func TestPersistentFailureToFollowIsLoggedRarely(t *testing.T) {
	var log bytes.Buffer
	m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.Log = zerolog.New(&log).Level(zerolog.InfoLevel) }, tableRow(1), tableRow(2))
	for range 1000 {
		m.e.logZabEvent(&zab.Event{Kind: zab.BecameFollowing, Server: 2})
		m.e.logZabEvent(&zab.Event{Kind: zab.BecameLooking, Detail: "it lacks transactions"})
	}
	m.e.logZabEvent(&zab.Event{Kind: zab.BecameLooking, Detail: "another reason"})
	if lines := strings.Count(log.String(), "\n"); lines > 25 || !strings.Contains(log.String(), "another reason") {
		t.Errorf("%d lines, and the last ones:\n%s", lines, log.Bytes()[log.Len()-300:])
	}
}
