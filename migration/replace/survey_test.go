package replace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab"
)

var digestACL = wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: "app:x"}})

// withFuzzySnapshot returns a server for a snapshot that has /a, but not its ACL, and a log with these changes.
func withFuzzySnapshot(t *testing.T, changes ...zookeeper.Change) *Options {
	t.Helper()
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	tree, _ := zookeeper.AppendNode(make([]byte, 8), &wire.MirrorNode{Path: []byte("/")}, -1) // no sessions, no ACLs
	tree, _ = zookeeper.AppendNode(tree, &wire.MirrorNode{Path: []byte("/a"), Czxid: 2, Mzxid: 2, Pzxid: 2}, 7)
	var snapshot bytes.Buffer
	log := zkfiles.Log{FS: vfs.OS{}, Folder: folder(opts.Data)}
	err := errors.Join(os.RemoveAll(log.Folder), os.Mkdir(log.Folder, 0o750),
		zkfiles.WriteLegacySnapshot(&snapshot, func(w io.Writer) error { return binary.Write(w, binary.BigEndian, zookeeper.AppendEnd(tree)) }),
		os.WriteFile(filepath.Join(log.Folder, "snapshot.1"), snapshot.Bytes(), 0o600),
		log.Append(2, zookeeper.AppendTransaction(nil, &zookeeper.Transaction{Zxid: 2}, changes)), log.Close())
	require.NoError(t, err)
	return opts
}

func TestACLThatASnapshotLacks(t *testing.T) {
	create := zookeeper.Change{Op: wire.OpCreate, Path: []byte("/a"), ACL: digestACL, Created: 1}
	opts := withFuzzySnapshot(t, create)
	if s, err := opts.Rehearse([]zab.Member{opts.Member}, ""); err != nil || s.Schemes["digest"] != "/a" {
		t.Errorf("got %+v, %v", s, err)
	}
	require.NoError(t, opts.Standalone())
	if locked := slices.Collect(opts.State.Tree.LockedNodes); locked != nil {
		t.Errorf("%v have no ACL", locked)
	}
}

// TestRefusalsChangeNothing: what clients could not use afterwards is named while ZooKeeper can still run.
func TestRefusalsChangeNothing(t *testing.T) {
	create := zookeeper.Change{Op: wire.OpCreate, Path: []byte("/a"), ACL: digestACL, Created: 1}
	large := zookeeper.Change{Op: wire.OpSetData, Path: []byte("/a"), Data: make([]byte, dataBytesMax+1)}
	for want, changes := range map[string][]zookeeper.Change{"nor in the log: /a;": nil, "read or write any more: /a;": {create, large}} {
		opts := withFuzzySnapshot(t, changes...)
		_, rehearsalErr := opts.Rehearse([]zab.Member{opts.Member}, "")
		for _, err := range []error{rehearsalErr, opts.Standalone()} {
			if err == nil || !strings.Contains(err.Error(), want) || exists(opts.fenceFile()) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
	opts := withFuzzySnapshot(t, create, large, zookeeper.Change{Op: wire.OpSetData, Path: []byte("/a")})
	if _, err := opts.Rehearse([]zab.Member{opts.Member}, ""); err != nil {
		t.Errorf("a znode that was large: %v", err)
	}
}

// TestClosedFilesWithALostACL: there is no way back, so the server starts, and names the znode.
func TestClosedFilesWithALostACL(t *testing.T) {
	opts := withFuzzySnapshot(t)
	var log bytes.Buffer
	opts.Log = zerolog.New(&log)
	crash := errors.New("a crash after the first snapshot and the fence")
	interrupted := &datadir.InitialContent{Fill: func(d *datadir.Dir) error {
		return errors.Join(os.WriteFile(filepath.Join(d.SnapDir(), "snapshot.0000000100000000"), nil, 0o600), opts.writeFence(zkfiles.LogEnd{Zxid: 1 << 40}), crash)
	}}
	if err := datadir.Create(opts.Disk.FS, opts.Disk.Dir, datadir.Options{ServerID: 1}, interrupted); !errors.Is(err, crash) {
		t.Fatal(err)
	}
	if err := opts.Standalone(); err != nil || !strings.Contains(log.String(), "nor in the log: /a") {
		t.Fatalf("got %v and %s", err, &log)
	}
	if locked := slices.Collect(opts.State.Tree.LockedNodes); !slices.Equal(locked, []string{"/a"}) {
		t.Errorf("%v have no ACL", locked)
	}
}

// TestLogsBelowData: ZooKeeper's files in the server's directory log are not in its way, and it never removes them.
func TestLogsBelowData(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	opts.Logs = filepath.Join(opts.Data, "log")
	text := filepath.Join(opts.Logs, "log.1")
	logs, _ := filepath.Glob(folder(opts.Data) + "/log.*")
	err := errors.Join(os.MkdirAll(opts.logs(), 0o750), os.WriteFile(text, []byte("text"), 0o600))
	for _, log := range logs {
		err = errors.Join(err, os.Rename(log, filepath.Join(opts.logs(), filepath.Base(log))))
	}
	require.NoError(t, err)
	for range 2 { // the second time after the way back
		require.NoError(t, opts.Standalone())
		if state, _ := open(t, opts); state.Tree.NodeCount() < 10 || !exists(text) {
			t.Errorf("%d znodes; the text log exists: %t", state.Tree.NodeCount(), exists(text))
		}
		require.NoError(t, errors.Join(os.Remove(opts.fenceFile()), os.Remove(filepath.Join(opts.Data, datadir.IdentityFile))))
	}
}

func TestLogsInData(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	opts.Logs = filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(opts.Data, opts.Logs))
	dir, err := zkfiles.Find(opts.Data, opts.Logs)
	if err == nil {
		_, err = dir.Purge(3)
	}
	if kept, _ := filepath.Glob(folder(opts.Data) + "/snapshot.*"); len(kept) != 3 || err != nil {
		t.Errorf("kept %v, %v", kept, err)
	}
}

// TestNetworksAreAnnounced: the server must stop passing clients on before it acknowledges an access list that concerns them.
func TestNetworksAreAnnounced(t *testing.T) {
	s := idleStandIn(t)
	var got Summary
	s.ensemble.Changed = func(now Summary) { got = now }
	s.log = zkfiles.Log{FS: vfs.OS{}, Folder: t.TempDir()}
	s.replaceState(newState(tree.New()), 0)
	create := zookeeper.Change{Op: wire.OpCreate, Path: []byte("/a"), Created: 1,
		ACL: wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "ip", ID: "10.0.0.0/8"}})}
	entry := zookeeper.AppendTransaction(nil, &zookeeper.Transaction{Zxid: 1}, []zookeeper.Change{create})
	require.NoError(t, s.append([]standin.Transaction{{Zxid: 1, Data: entry}}, 0))
	if got.Last != 1 || len(got.Networks) != 1 || got.Networks[0].String() != "10.0.0.0/8" {
		t.Errorf("got %+v", got)
	}
}
