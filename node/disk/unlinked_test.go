package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// serverInRealDirectory returns a server with a few writes in a real directory, and a spare file for its next segment.
func serverInRealDirectory(t *testing.T) (*diskModel, Options) {
	o := options(vfs.OS{})
	o.Dir = filepath.Join(t.TempDir(), "data")
	o.SegmentBytes = 2048
	model := &diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(o)
	require.NoError(t, err)
	require.NoError(t, errors.Join(model.persistPromise(1), model.write(2), model.write(1), model.write(1), model.disk.PreallocateNextSegment()))
	return model, o
}

// replaceByCopy does what rsync and editors do, to all files or folders that match.
func replaceByCopy(pattern string) error {
	names, err := filepath.Glob(pattern)
	for _, name := range names {
		if content, readErr := os.ReadFile(name); readErr == nil {
			err = errors.Join(err, os.WriteFile(name+".new", content, 0o600))
		} else { // a folder
			err = errors.Join(err, os.CopyFS(name+".new", os.DirFS(name)), os.RemoveAll(name))
		}
		err = errors.Join(err, os.Rename(name+".new", name))
	}
	return err
}

// No scrub runs between the deletion, the writes and the crash.
func TestNoWriteGoesToAnUnlinkedFile(t *testing.T) {
	for name, corrupt := range map[string]func(dir string) error{
		"the log is deleted":         func(dir string) error { return os.Remove(dir + "/log/log.0000000000000000") },
		"the log is moved":           func(dir string) error { return os.Rename(dir+"/log/log.0000000000000000", dir+"/moved") },
		"the log is replaced":        func(dir string) error { return replaceByCopy(dir + "/log/log.*") },
		"the spare is replaced":      func(dir string) error { return replaceByCopy(dir + "/log/spare.*") },
		"the folder log is deleted":  func(dir string) error { return os.RemoveAll(dir + "/log") },
		"the folder log is moved":    func(dir string) error { return os.Rename(dir+"/log", dir+"/moved") },
		"the folder log is replaced": func(dir string) error { return replaceByCopy(dir + "/log") },
		"meta is deleted":            func(dir string) error { return os.Remove(dir + "/meta") },
		"meta is replaced":           func(dir string) error { return replaceByCopy(dir + "/meta") },
		"everything is replaced":     replaceByCopy,
	} {
		t.Run(name, func(t *testing.T) {
			model, o := serverInRealDirectory(t)
			if spares, _ := filepath.Glob(o.Dir + "/log/spare.*"); len(spares) != 1 {
				t.Fatalf("the spares are %v", spares)
			}
			require.NoError(t, errors.Join(corrupt(o.Dir), model.persistPromise(2), model.write(10), model.disk.Close(false)))
			d, _, rec, _, err := Open(o)
			require.NoError(t, err)
			defer d.Close(false)
			if rec.Last != model.reportedDurable || rec.Accepted != 2 {
				t.Errorf("the server has %s and epoch %d, but has acknowledged %s and epoch 2", rec.Last, rec.Accepted, model.reportedDurable)
			}
		})
	}
}

func TestEmptiedDirectoryStaysEmpty(t *testing.T) {
	model, o := serverInRealDirectory(t)
	require.NoError(t, errors.Join(os.RemoveAll(o.Dir), os.Mkdir(o.Dir, 0o700)))
	model.disk.ScrubAll().Step()
	model.disk.RequestPurge()
	_, _, repairErr := model.disk.PurgeIfRequested()
	for _, err := range []error{repairErr, model.write(1), model.persistPromise(2)} {
		if !errors.Is(err, datadir.ErrEmptied) {
			t.Errorf("got %v, want %v", err, datadir.ErrEmptied)
		}
	}
	err := model.disk.Close(true)
	if names, _ := os.ReadDir(o.Dir); err != nil || len(names) > 0 {
		t.Errorf("the server has left %v, %v", names, err)
	}
}
