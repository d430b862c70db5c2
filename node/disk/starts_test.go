package disk

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestMarksDecideWhetherASnapshotIsDoubtful(t *testing.T) {
	for name, test := range map[string]struct {
		file, text string
		doubtful   bool
	}{
		"the same start":             {"0000000000000001.ff", "", true},
		"a later start":              {"0000000000000002.ff", "", true},
		"stopped with that snapshot": {"0000000000000001.ff", "newest snapshot 000000010000000a\n", true},
		"stopped before it":          {"0000000000000001.ff", "newest snapshot 0000000100000009\n", false},
		"a torn mark":                {"0000000000000001.ff", "newest snapshot 00000001", true},
		"no mark":                    {"0000000000000001.ff.bak", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withTenRecords(t)
			storeLaterSnapshot(t, model, fsys)
			require.NoError(t, vfs.WriteFile(fsys, "/data/starts/"+test.file, []byte(test.text)))
			content, err := Read(fsys, "/data", false)
			require.NoError(t, err)
			require.Equal(t, test.doubtful, content.Zxid == zxid.New(1, 9))
			require.Equal(t, test.doubtful, content.Doubtful != "")
		})
	}
}

func TestMixedFollowerHealsInSpiteOfAPowerCut(t *testing.T) {
	for cutAt := 1; ; cutAt++ {
		model, fsys := withTenRecords(t)
		storeLaterSnapshot(t, model, fsys)
		require.NoError(t, vfs.WriteFile(fsys, "/data/starts/0000000000000002.ff", nil))
		fsys.SimulateProcessDeath()
		_, _, _, _, err := Open(options(cutAfter(fsys, cutAt)))
		model.expectReopens(t, fsys)
		_, statErr := fsys.Stat("/data/snap/set-aside-1-snapshot.000000010000000a")
		require.NoError(t, statErr)
		if err == nil {
			_, statErr = fsys.Stat("/data/starts/0000000000000002.ff")
			require.ErrorIs(t, statErr, fs.ErrNotExist, "a settled mix must cast no doubt on later snapshots")
			return
		}
	}
}

func TestForeignSnapshotIsRefusedIfTheLogIsNotEnough(t *testing.T) {
	model, fsys := withSnapshots(t)
	for _, file := range filesOf(t, fsys, snapshotFiles) {
		require.NoError(t, fsys.Remove(file))
	}
	storeLaterSnapshot(t, model, fsys)
	require.NoError(t, vfs.WriteFile(fsys, "/data/starts/0000000000000001.ff", nil))
	_, err := Read(fsys, "/data", false)
	require.ErrorIs(t, err, ErrTwoHistories)
}

func TestMarksAreBoundedAndOptional(t *testing.T) {
	fsys := vfs.NewMemory()
	run := func(fsys vfs.FS) {
		d, _, _, _, err := Open(options(fsys))
		require.NoError(t, err)
		require.NoError(t, d.Close(true))
	}
	for range marksKept + 2 {
		run(fsys)
	}
	names, err := fsys.List("/data/starts")
	require.NoError(t, err)
	require.Len(t, names, marksKept)

	run(vfs.Faulty{Base: fsys, Hook: func(_ vfs.Op, name string) error {
		if strings.HasPrefix(name, "/data/starts") {
			return fs.ErrPermission
		}
		return nil
	}})
}

// The original runs a version without marks, and is copied over a rehearsal of its upgrade.
func TestStoppedMarkOfARunningServerIsForeign(t *testing.T) {
	model, fsys := withTenRecords(t)
	storeLaterSnapshot(t, model, fsys)
	require.NoError(t, fsys.Remove(model.disk.ownStartMarker()))
	text := []byte("newest snapshot 000000010000000a\n")
	require.NoError(t, vfs.WriteFile(fsys, "/data/starts/0000000000000001.ff", text))
	content, err := Read(fsys, "/data", false)
	require.NoError(t, err)
	require.Equal(t, zxid.New(1, 9), content.Zxid)
}
