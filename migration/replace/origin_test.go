package replace

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func writeEpoch(t *testing.T, opts *Options, text []byte) string {
	t.Helper()
	file := filepath.Join(folder(opts.Data), currentEpochFile)
	require.NoError(t, os.WriteFile(file, text, 0o600))
	return file
}

func TestMemberDoesNotContinueAlone(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	epoch := writeEpoch(t, opts, []byte("1"))
	_, rehearsalErr := opts.Rehearse([]zab.Member{opts.Member}, "")
	for _, err := range []error{rehearsalErr, opts.Standalone()} {
		if err == nil || !strings.Contains(err.Error(), "remove "+epoch) || exists(opts.fenceFile()) {
			t.Fatalf("got %v, want a refusal that changes nothing", err)
		}
	}
	opts.EnsembleOfOne = true
	for members, accepted := range map[string]bool{"": true, "server.1=a:1:2": true, "server.1=a:1:2\nserver.2=b:1:2": false} {
		opts.members = members
		if err := opts.checkAlone(); (err == nil) != accepted {
			t.Errorf("standaloneEnabled=false, and the members %q: %v", members, err)
		}
	}
	opts.EnsembleOfOne = false
	require.NoError(t, os.Remove(epoch))
	if err := opts.Standalone(); err != nil {
		t.Errorf("after the operator's confirmation: %v", err)
	}
}

// TestFilesOfABackupRunAlone: 'backup zookeeper' writes the same files for a standalone server and for an ensemble. Up to 0.5.0,
// currentEpoch was among them.
func TestFilesOfABackupRunAlone(t *testing.T) {
	const members = "server.1=a:1:2:participant\nserver.2=b:1:2:participant\nversion=300000000"
	began, last := int64(zxid.New(3, 0)), zxid.New(3, 9)
	for name, test := range map[string]struct {
		config   *wire.MirrorNode
		epoch    string
		log      int64 // the first transaction of a log; 0 for none
		accepted bool
	}{
		"today's backup":                       {&wire.MirrorNode{Data: []byte(members), Mzxid: began}, "", 0, true},
		"an earlier backup of a cluster":       {&wire.MirrorNode{Data: []byte(members), Mzxid: began}, "3", 0, true},
		"after a standalone ZooKeeper has run": {&wire.MirrorNode{Data: []byte(members), Mzxid: began}, "3", began + 5, true},
		"after an ensemble has run":            {&wire.MirrorNode{Data: []byte(members), Mzxid: began}, "4", 0, false},
		"an earlier backup of a single server": {&wire.MirrorNode{}, "3", 0, true},
		"that one, with a later log":           {&wire.MirrorNode{}, "3", int64(last) + 1, true},
		"that one, after an ensemble has run":  {&wire.MirrorNode{}, "4", 0, false},
		"a member":                             {&wire.MirrorNode{Data: []byte(members), Mzxid: began, Mtime: 1}, "3", 0, false},
		"a member that lists no members":       {&wire.MirrorNode{}, "3", began + 1, false},
		"a member with ZooKeeper 3.4":          {nil, "3", 0, false},
		"a stand-in, whose tree has no mzxid":  {&wire.MirrorNode{Data: []byte(members)}, "3", 0, false},
	} {
		opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
		state, _, err := opts.load()
		require.NoError(t, err)
		contents := state.Tree.ZooKeeperContents(last, nil, nil)
		contents.Nodes = withConfig(contents.Nodes, test.config)
		err = errors.Join(os.RemoveAll(folder(opts.Data)), zkfiles.CreateDataDir(opts.Data, contents),
			os.WriteFile(filepath.Join(opts.Data, "myid"), []byte("1"), 0o600)) // as in every container
		if test.log != 0 {
			err = errors.Join(err, os.WriteFile(filepath.Join(folder(opts.Data), fmt.Sprintf("log.%x", test.log)), nil, 0o600))
		}
		require.NoError(t, err)
		if test.epoch != "" {
			writeEpoch(t, opts, []byte(test.epoch))
		}
		err = opts.Standalone()
		if (err == nil) != test.accepted || err != nil && !strings.Contains(err.Error(), "member of an ensemble") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// withConfig gives membersPath the data and the last change of config, or leaves it out if that is nil.
func withConfig(nodes iter.Seq[*wire.MirrorNode], config *wire.MirrorNode) iter.Seq[*wire.MirrorNode] {
	return func(yield func(*wire.MirrorNode) bool) {
		for n := range nodes {
			if string(n.Path) == membersPath {
				if config == nil {
					continue
				}
				n.Data, n.Mzxid, n.Mtime = config.Data, config.Mzxid, config.Mtime
			}
			if !yield(n) {
				return
			}
		}
	}
}

// TestCopyOfFencedFiles: an old backup job copies version-2, which no longer changes.
func TestCopyOfFencedFiles(t *testing.T) {
	opts := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	require.NoError(t, opts.Standalone())
	restored := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	require.NoError(t, os.Link(opts.fenceFile(), restored.fenceFile()))
	refusal := restored.Standalone()
	for _, advice := range []string{"remove " + restored.fenceFile(), "move " + folder(restored.Data) + " aside"} {
		if refusal == nil || !strings.Contains(refusal.Error(), advice) {
			t.Fatalf("got %v, want a refusal that says: %s", refusal, advice)
		}
	}
	require.NoError(t, os.Remove(restored.fenceFile()))
	if err := restored.Standalone(); err != nil {
		t.Errorf("after the operator's confirmation: %v", err)
	}

	member := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	writeEpoch(t, member, (&standin.Disk{Current: 5}).JoinedFile())
	if member.Outdated(false) == nil || member.Outdated(true) != nil {
		t.Errorf("without a cluster: %v; in one: %v", member.Outdated(false), member.Outdated(true))
	}
}
