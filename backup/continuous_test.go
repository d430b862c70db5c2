package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// period is the time between two backups in these tests, which run on a simulated clock.
const period = 10 * time.Second

// fakeCluster is a Cluster, and its Source.
type fakeCluster struct {
	mu  sync.Mutex
	h   *history
	dir string
	faults
}

// faults are what can go wrong with a cluster.
type faults struct {
	unreachable bool // no Source starts
	noQuorum    bool
	filesLag    bool // the Source's files lack the last transaction that it has confirmed
	logLags     bool // the Source's log lacks all new transactions
	trimmedTo   zxid.Zxid
}

func (c *fakeCluster) set(f faults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = f
}

func (c *fakeCluster) write(n int) zxid.Zxid {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.h = c.h.writes(n)
	return c.h.Applied()
}

func (c *fakeCluster) cluster() Cluster {
	return Cluster{Name: "the cluster", Open: func(_ context.Context, _ []string, dir string, admitted func()) (Source, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.unreachable {
			return nil, errors.New("no server answers")
		}
		c.dir = dir
		admitted()
		return c, nil
	}}
}

func (c *fakeCluster) Applied() zxid.Zxid {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.h.Applied()
}

func (c *fakeCluster) ReadLog(after wal.Position, maxBytes int) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case after.Zxid < c.trimmedTo:
		return nil, wal.ErrTrimmed
	case c.logLags:
		return nil, nil
	}
	return c.h.ReadLog(after, maxBytes)
}

func (c *fakeCluster) AwaitCaughtUp(context.Context) (Proof, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noQuorum {
		return Proof{}, errors.New("no quorum")
	}
	stored := c.h.newest()
	if c.filesLag {
		stored = c.h.state(len(c.h.records) - 1)
	}
	if err := os.RemoveAll(c.dir); err != nil {
		return Proof{}, err
	}
	_, err := save(c.dir, stored)
	return Proof{c.h.Applied(), time.Now()}, err
}

func (c *fakeCluster) ReportCaughtUpPeriodically(ctx context.Context, confirmed func(Proof)) {
	for wait.For(time.Second, ctx.Done()) {
		c.mu.Lock()
		if !c.noQuorum {
			confirmed(Proof{c.h.Applied(), time.Now()})
		}
		c.mu.Unlock()
	}
}

func (c *fakeCluster) Load(ctx context.Context) (Loaded, error) {
	proof, err := c.AwaitCaughtUp(ctx)
	if err != nil {
		return Loaded{}, err
	}
	state, err := LoadRunning(ctx, c.dir, proof.Zxid)
	state.Confirmed = proof.At
	return state, err
}

func (c *fakeCluster) LoadAndClose(ctx context.Context) (Loaded, error) { return c.Load(ctx) }
func (*fakeCluster) WhyCannotCatchUp(context.Context) error             { return nil }
func (*fakeCluster) Members() *pull.Members                             { return pull.NewMembers(noAddresses{}) }
func (*fakeCluster) Done() <-chan struct{}                              { return nil }
func (*fakeCluster) Close() error                                       { return nil }

type noAddresses struct{ remote.Cluster }

func (noAddresses) Addresses() []string { return nil }

// journal is a folder, with what its jobs have said about it.
type journal struct {
	t      *testing.T
	folder *Folder

	mu             sync.Mutex
	added, deleted []string
	reports        string
}

func (j *journal) job(keep int) Job {
	note := func(change func()) {
		j.mu.Lock()
		defer j.mu.Unlock()
		change()
	}
	return Job{
		Folder:  j.folder,
		Every:   period,
		Keep:    keep,
		Added:   func(made Kept, _ int) { note(func() { j.added = append(j.added, made.name) }) },
		Deleted: func(old Kept) { note(func() { j.deleted = append(j.deleted, old.name) }) },
		Report:  func(text string) { note(func() { j.reports += text + "\n" }) },
	}
}

// runner runs one kind of job.
type runner func(Job, context.Context, Cluster) error

func continuously(j Job, ctx context.Context, from Cluster) error {
	return Continuous(j).Run(ctx, from)
}

// start starts a job, and lets it try its first backup. The returned function stops it.
func (j *journal) start(run runner, keep int, c *fakeCluster) (stop func() error) {
	ctx, cancel := context.WithCancel(j.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(j.job(keep), ctx, c.cluster()) }()
	pass(period / 2)
	return func() error {
		cancel()
		return <-ended
	}
}

// fill lets a job add n backups, each with a new write.
func (j *journal) fill(run runner, keep int, c *fakeCluster, n int) {
	stop := j.start(run, keep, c)
	for range n - 1 {
		c.write(1)
		pass(period)
	}
	require.NoError(j.t, stop())
}

// left returns the names of the folder's backups, the oldest first.
func (j *journal) left() (names []string) {
	for _, backup := range mustList(j.t, j.folder) {
		names = append(names, backup.name)
	}
	slices.Sort(names)
	return names
}

func (j *journal) restores(z zxid.Zxid) bool {
	state, err := ReadUpTo(j.t.Context(), j.folder.address, z, logTo(j.t))
	return err == nil && state.Zxid == z
}

// pass advances the simulated clock, and lets the job do what is due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{h: (&history{start: time.Now().Add(-time.Hour)}).elect(1).writes(3)}
}

// simulate runs a test with an empty folder, and a cluster with three writes.
func simulate(t *testing.T, test func(t *testing.T, j *journal, c *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		folder, err := Open(t.TempDir(), logTo(t))
		require.NoError(t, err)
		test(t, &journal{t: t, folder: folder}, newFakeCluster())
	})
}

// withBothJobs simulates a test for a Job, and for a Continuous.
func withBothJobs(t *testing.T, test func(t *testing.T, run runner, j *journal, c *fakeCluster)) {
	for name, run := range map[string]runner{"scheduled": Job.FromCluster, "continuous": continuously} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, j *journal, c *fakeCluster) { test(t, run, j, c) })
		})
	}
}

func TestKeepLeavesTheNewestBackups(t *testing.T) {
	const made = 4
	for keep, wantDeleted := range []int{0, 3, 2, 1, 0, 0} {
		t.Run(fmt.Sprint("keep ", keep), func(t *testing.T) {
			withBothJobs(t, func(t *testing.T, run runner, j *journal, c *fakeCluster) {
				j.fill(run, keep, c, made)
				require.Len(t, j.added, made)
				require.Equal(t, j.added[:wantDeleted], append([]string{}, j.deleted...))
				require.Equal(t, j.added[wantDeleted:], j.left())
				require.True(t, j.restores(c.Applied()))
			})
		})
	}
}

func TestKeptArchivesHaveEveryTransaction(t *testing.T) {
	simulate(t, func(t *testing.T, j *journal, c *fakeCluster) {
		stop := j.start(continuously, 2, c)
		oldestKept := c.write(3)
		pass(period)
		c.write(3)
		pass(period)
		last := c.write(3) // just before the signal
		require.NoError(t, stop())
		require.Equal(t, j.added[1:], j.left())
		require.False(t, j.restores(oldestKept-1))
		for z := oldestKept; z <= last; z++ {
			require.True(t, j.restores(z), "%s", z)
		}
	})
}

func TestFailedBackupDeletesNothing(t *testing.T) {
	for want, fault := range map[string]faults{
		"no server answers": {unreachable: true},
		"no quorum":         {noQuorum: true},
		"try again":         {filesLag: true},
	} {
		t.Run(want, func(t *testing.T) {
			withBothJobs(t, func(t *testing.T, run runner, j *journal, c *fakeCluster) {
				j.fill(run, 0, c, 3)
				before := j.left()
				c.write(1)
				c.set(fault)
				stop := j.start(run, 1, c)
				pass(commitMarkTimeout)
				require.Contains(t, j.reports, want)
				require.Equal(t, before, j.left())

				c.set(faults{})
				pass(3 * period)
				require.NoError(t, stop())
				require.Len(t, j.left(), 1, "the next good backup applies Keep")
				require.True(t, j.restores(c.Applied()))
			})
		})
	}
}

func TestArchiveWithoutQuorumAddsAndDeletesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, j *journal, c *fakeCluster) {
		stop := j.start(continuously, 1, c)
		c.set(faults{noQuorum: true})
		pass(3 * period)
		require.Contains(t, j.reports, "the backup is not current: no quorum of the cluster")
		require.ErrorIs(t, stop(), errArchiveIncomplete)
		require.Len(t, j.added, 1)
		require.Equal(t, j.added, j.left())
	})
}

// An earlier switch to the new archive would leave a gap between the two that are kept.
func TestNothingIsDeletedUntilTheOldArchiveReachesTheNewOne(t *testing.T) {
	simulate(t, func(t *testing.T, j *journal, c *fakeCluster) {
		stop := j.start(continuously, 2, c)
		pass(period)
		c.set(faults{logLags: true})
		last := c.write(3)
		pass(period)
		require.Len(t, j.left(), 3)

		c.set(faults{})
		pass(time.Second)
		require.Equal(t, j.added[1:], j.left())
		require.NoError(t, stop())
		require.True(t, j.restores(last-1))
	})
}

func TestArchiveBeforeAGapStaysUntilANewOneIsConfirmed(t *testing.T) {
	for keep := 1; keep <= 2; keep++ {
		simulate(t, func(t *testing.T, j *journal, c *fakeCluster) {
			stop := j.start(continuously, keep, c)
			archived := c.write(2)
			pass(time.Second)
			c.set(faults{noQuorum: true, trimmedTo: archived + 3})
			last := c.write(3)
			pass(2 * period)
			require.Contains(t, j.reports, fmt.Sprintf("transactions after %s are not archived", archived))
			require.Empty(t, j.deleted)
			require.True(t, j.restores(archived))

			c.set(faults{trimmedTo: last})
			pass(addRetryDelay - 2*period + 2*time.Second)
			require.NoError(t, stop())
			require.Len(t, j.added, 2)
			require.Equal(t, j.added[2-keep:], j.left())
			require.True(t, j.restores(last))
			require.False(t, j.restores(last-1), "it is in the gap")
		})
	}
}

func TestJobKeepsTheLastBackupBeforeARollback(t *testing.T) {
	withBothJobs(t, func(t *testing.T, run runner, j *journal, c *fakeCluster) {
		rolledBack := &fakeCluster{h: c.h.elect(3)}
		c.h = c.h.elect(2).writes(9)
		j.fill(run, 0, c, 2)
		j.fill(run, 1, rolledBack, 3)
		require.Contains(t, j.reports, "as after a rollback of its disks")
		require.Equal(t, []string{j.added[1], j.added[4]}, j.left())
	})
}

func TestJobKeepsTheBackupsOfAnotherCluster(t *testing.T) {
	withBothJobs(t, func(t *testing.T, run runner, j *journal, c *fakeCluster) {
		j.fill(run, 0, c, 2)
		original := j.left()
		members := zab.Configuration{Cluster: [16]byte{2}, Members: []zab.Member{{ID: 1, Voter: true}}}
		founded := (&history{start: c.h.start}).continued(zxid.New(1, 0), record.Epoch, zab.AppendConfiguration(nil, &members))
		other := &fakeCluster{h: founded.writes(20)}
		j.fill(run, 1, other, 2)
		require.Contains(t, j.reports, ErrOtherCluster.Error())
		require.Equal(t, original, j.left())

		// After a single backup, which is only warned of, the folder accepts that cluster. Keep counts each one alone.
		single := j.job(0)
		single.Every = 0
		require.NoError(t, single.FromCluster(t.Context(), other.cluster()))
		other.write(1)
		j.fill(run, 1, other, 2)
		require.Equal(t, append(original, j.added[len(j.added)-1]), j.left())
	})
}

func TestUnchangedDirectoryPushesNoBackupOut(t *testing.T) {
	simulate(t, func(t *testing.T, j *journal, c *fakeCluster) {
		j.fill(Job.FromCluster, 0, c, 2)
		before, data := j.left(), t.TempDir()
		_, err := save(data, c.h.newest())
		require.NoError(t, err)
		j.fill(func(job Job, ctx context.Context, _ Cluster) error { return job.FromDirectory(ctx, data) }, 1, c, 3)
		require.Contains(t, j.reports, "nothing is added")
		require.Equal(t, before, j.left())
	})
}

// A store needs the real clock, so this test takes the archiver's steps itself.
func TestNothingIsDeletedUntilTheStoreHasTheNewArchive(t *testing.T) {
	store := storetest.Start(t)
	folder, _ := openStore(t, quickRetries)
	j, c := &journal{t: t, folder: folder}, newFakeCluster()
	c.dir = t.TempDir()
	a := archiver{maker: &maker{Job: j.job(1)}, source: c}
	a.freshness.record(Proof{})
	add := func() *archive {
		added := a.add(t.Context(), t.Context())
		require.NoError(t, added.err)
		return added.archive
	}
	step := func() {
		require.NoError(t, a.follow(t.Context()))
		a.retention.running.Wait()
	}
	a.current = add()
	first, last := a.current.name, c.write(2)
	step()
	awaitSent(a.current.Archive, last)

	unavailable := storetest.Error(http.StatusServiceUnavailable, "ServiceUnavailable")
	store.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		return r.Method == http.MethodPut && unavailable(w, r)
	})
	a.next = add()
	step()
	require.Equal(t, []string{first}, j.left())

	store.Fail(nil)
	awaitSent(a.next.Archive, last)
	step()
	require.Equal(t, []string{a.current.name}, j.left())
	require.Equal(t, []string{first}, j.deleted)
	require.NoError(t, a.current.Close(t.Context()))
}
