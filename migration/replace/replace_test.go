package replace

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const segmentBytes = 1 << 20

// stoppedZooKeeper returns the options of a server, with a copy of the data directory of a killed ZooKeeper.
func stoppedZooKeeper(t *testing.T, fsys vfs.FS, version string) *Options {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(folder(dir), os.DirFS("../../storage/zkfiles/testdata/"+version)))
	return &Options{Data: dir, Log: zerolog.Nop(),
		Disk:   disk.Options{FS: fsys, Dir: dir, Server: 1, SegmentBytes: segmentBytes, SnapshotsKept: 3},
		Member: zab.Member{ID: 1, Voter: true, Vote: quorum.Vote{Weight: 1}}}
}

// open opens the server's own data directory.
func open(t *testing.T, opts *Options) (*replica.State, zab.Recovered) {
	t.Helper()
	d, state, rec, _, err := disk.Open(opts.Disk)
	require.NoError(t, err)
	if got, want := zab.Incarnation(d.Identity().Incarnation), rec.Committed.Members[0].Incarnation; got != want {
		t.Errorf("the configuration has the directory %x, not %x", want, got)
	}
	require.NoError(t, d.Close(true))
	return state, rec
}

func TestStandalone(t *testing.T) {
	for _, version := range []string{"3.4.14", "3.5.10", "3.6.4", "3.8.6", "3.9.6", "3.9.6-gz", "3.9.6-snappy"} {
		opts := stoppedZooKeeper(t, vfs.OS{}, version)
		before, found, err := opts.load()
		require.NoError(t, err)
		require.NoError(t, opts.Standalone())
		state, rec := open(t, opts)
		if state.Tree.Digest() != before.Tree.Digest() || state.Tree.NodeCount() < 10 {
			t.Errorf("%s: the tree has changed", version)
		}
		if rec.Accepted != state.Zxid.Epoch() || rec.Last <= zxid.Zxid(found.Zxid) {
			t.Errorf("%s: ZooKeeper's last transaction is %x, and the new server begins with %+v", version, found.Zxid, rec)
		}
		if owner, err := opts.Owner(); owner != Zabkeeper || err != nil {
			t.Errorf("%s: owner %d, %v", version, owner, err)
		}
	}
}

// TestBackAndForth: if ZooKeeper runs again, the server neither ignores its data nor deletes its own.
func TestBackAndForth(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	require.NoError(t, opts.Standalone())
	open(t, opts)
	identity := filepath.Join(opts.Data, datadir.IdentityFile)
	require.NoError(t, os.Rename(identity, identity+".lost"))
	if err := opts.Standalone(); !errors.Is(err, datadir.ErrIdentityLost) {
		t.Errorf("the server has run, and lost its identity: %v", err)
	}
	require.NoError(t, errors.Join(os.Rename(identity+".lost", identity), os.Remove(opts.fenceFile())))
	if _, err := opts.Owner(); !errors.Is(err, ErrBoth) || !strings.Contains(err.Error(), "remove "+identity) {
		t.Errorf("ZooKeeper may have run again: %v", err)
	}
	require.NoError(t, os.Remove(identity))
	if owner, err := opts.Owner(); owner != ZooKeeper || err != nil {
		t.Errorf("owner %d, %v", owner, err)
	}
	if err := opts.Standalone(); err != nil {
		t.Errorf("replacing ZooKeeper again: %v", err)
	}
	open(t, opts)
}

// TestFounderLosesItsDirectory: with its old vote, but without its data, it could help to lose acknowledged writes.
func TestFounderLosesItsDirectory(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	cfg := zab.Configuration{Cluster: [16]byte{1}, Members: []zab.Member{opts.Member}}
	d := standin.Disk{Current: 5, Founding: &standin.Founding{Epoch: 5, Config: zab.AppendConfiguration(nil, &cfg)}}
	require.NoError(t, os.WriteFile(filepath.Join(folder(opts.Data), currentEpochFile), d.CurrentEpochFile(), 0o600))
	identity := filepath.Join(opts.Data, datadir.IdentityFile)
	for _, began := range []bool{false, true} {
		if began {
			require.NoError(t, os.WriteFile(identity, nil, 0o600))
		}
		require.NoError(t, opts.NoteFounding())
		_ = os.Remove(identity)
		if owner, err := opts.Owner(); (owner == Zabkeeper) != began || err != nil {
			t.Errorf("it had a directory: %t; now the owner is %d, %v", began, owner, err)
		}
	}
	if !opts.epochIsFenced() {
		t.Error("ZooKeeper can start")
	}
}

// copyToMemory returns a simulated disk with ZooKeeper's files.
func copyToMemory(t *testing.T, opts *Options) *vfs.Memory {
	t.Helper()
	mem := vfs.NewMemory()
	require.NoError(t, errors.Join(mem.MkdirAll(folder(opts.Data)), mem.SyncDir(opts.Data)))
	for dir := opts.Data; dir != "/"; dir = filepath.Dir(dir) {
		require.NoError(t, mem.SyncDir(filepath.Dir(dir)))
	}
	names, _ := vfs.OS{}.List(folder(opts.Data))
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(folder(opts.Data), name))
		err = errors.Join(err, vfs.WriteFile(mem, filepath.Join(folder(opts.Data), name), b))
		require.NoError(t, err)
	}
	return mem
}

// TestPowerCutEverywhere: after a power cut, ZooKeeper's files are fenced if the server could start, and replacing can be
// repeated.
func TestPowerCutEverywhere(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	want, _, err := opts.load()
	require.NoError(t, err)
	for at, done := 0, false; !done; at++ {
		mem, n := copyToMemory(t, opts), 0
		opts.Disk.FS = vfs.Faulty{Base: mem, Hook: func(op vfs.Op, _ string) error {
			if op.ModifiesDisk() {
				n++
			}
			if n > at {
				return vfs.ErrPowerCut
			}
			return nil
		}}
		done = opts.Standalone() == nil
		after := mem.CloneAfterPowerCut(rand.New(rand.NewPCG(1, uint64(at))))
		opts.Disk.FS = after
		_, identityErr := after.Stat(filepath.Join(opts.Data, datadir.IdentityFile))
		text, err := vfs.ReadFile(after, opts.fenceFile(), 1<<16)
		if identityErr == nil && (err != nil || !strings.Contains(string(text), "To go back")) {
			t.Errorf("cut at %d: the server can start, but so can ZooKeeper: %v", at, err)
		}
		if identityErr != nil {
			if err := opts.Standalone(); err != nil {
				t.Fatalf("cut at %d: again: %v", at, err)
			}
		}
		if state, _ := open(t, opts); state.Tree.Digest() != want.Tree.Digest() {
			t.Errorf("cut at %d: another tree", at)
		}
	}
}

// TestAdviceForMissingTransactions: ZooKeeper should only run again if it has its logs, and a leader that sends it the rest.
func TestAdviceForMissingTransactions(t *testing.T) {
	const runAgain, mount = "run it again", "mount it"
	for _, c := range []struct {
		name                     string
		isMember, logDiskMissing bool
		want, unwanted           string
	}{
		{"member", true, false, runAgain, mount},
		{"member without its log disk", true, true, mount, runAgain},
		{"standalone", false, false, mount, runAgain},
	} {
		opts := stoppedZooKeeper(t, vfs.OS{}, "3.4.14")
		in := func(name string) string { return filepath.Join(folder(opts.Data), name) }
		err := errors.Join(os.Remove(in("log.1")), os.Remove(in("log.19")), os.Remove(in("log.3e")),
			os.Rename(in("snapshot.3c"), in("snapshot.17")))
		if c.isMember {
			err = errors.Join(err, os.WriteFile(in(currentEpochFile), []byte("1"), 0o600))
		}
		require.NoError(t, err)
		if c.logDiskMissing {
			opts.Logs = t.TempDir()
		}
		_, _, err = opts.load()
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), c.unwanted) {
			t.Errorf("%s: got %v, want the advice %q", c.name, err, c.want)
		}
	}
}

// TestDroppedLogDirIsNamedAsACause: the fence is in dataLogDir, so it seems to be gone without that setting.
func TestDroppedLogDirIsNamedAsACause(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	opts.Logs = t.TempDir()
	require.NoError(t, os.Mkdir(opts.logs(), 0o700))
	logs, err := filepath.Glob(filepath.Join(folder(opts.Data), "log.*"))
	require.NoError(t, err)
	for _, log := range logs {
		require.NoError(t, os.Rename(log, filepath.Join(opts.logs(), filepath.Base(log))))
	}
	require.NoError(t, opts.Standalone())
	open(t, opts)

	opts.Logs = ""
	_, err = opts.Owner()
	require.ErrorIs(t, err, ErrBoth)
	require.ErrorContains(t, err, "dataLogDir has changed")
}
