package datadirs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// open is LockAndLinkLog for a server that ends at once.
func open(s Settings) (LogLocation, error) {
	found, lock, err := LockAndLinkLog(s)
	if lock != nil {
		err = lock.Close()
	}
	return found, err
}

func TestLogInItsOwnDirectory(t *testing.T) {
	dir := t.TempDir()
	s := Settings{Data: dir + "/data", LogDir: dir + "/volume"}
	_, lock, err := LockAndLinkLog(s)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.Data+"/log/x", nil, 0o600))
	require.FileExists(t, dir+"/volume/zabkeeper/log/x")
	_, err = open(s)
	require.ErrorIs(t, err, vfs.ErrLocked, "a second server with the same log")
	require.NoError(t, lock.Close())

	// If the volume is not mounted, an empty log must not replace the real one.
	require.NoError(t, os.Rename(dir+"/volume", dir+"/away"))
	_, err = open(s)
	require.ErrorContains(t, err, "mount its volume")
}

func TestAnExistingLogStaysWhereItIs(t *testing.T) {
	s := Settings{Data: t.TempDir(), LogDir: t.TempDir()}
	require.NoError(t, os.Mkdir(s.Data+"/log", 0o750))
	found, lock, err := LockAndLinkLog(s)
	require.NoError(t, err)
	require.Nil(t, lock)
	require.DirExists(t, s.Data+"/log")
	require.Equal(t, s.Data, found.LogDir)
	require.Len(t, found.Caveats, 1)
}

func TestUserWhoMayNotCreateLinks(t *testing.T) {
	original := mayLink
	defer func() { mayLink = original }()
	mayLink = func() bool { return false }
	s := Settings{Data: t.TempDir(), LogDir: t.TempDir(), ZooCfg: true}
	for range 2 {
		found, err := open(s)
		require.NoError(t, err)
		require.Empty(t, found.Target)
		require.Equal(t, s.Data, found.LogDir)
		require.Len(t, found.Caveats, 1)
		log := filepath.Join(s.Data, "log")
		require.Contains(t, found.Caveats[0], resolveSymlinks(log)+", and not in dataLogDir, because this user may not")
		require.NoError(t, os.MkdirAll(log, 0o750))
	}
}

// TestLogDirectoryLayouts: whatever ZooKeeper accepts as dataDir and dataLogDir, the log can be written, also at the next start.
func TestLogDirectoryLayouts(t *testing.T) {
	for _, test := range []struct{ data, logs, link, want string }{
		{data: "./data", logs: "./logs", want: "logs/zabkeeper/log"},
		{data: "data", logs: "logs", link: "logs/zabkeeper/log", want: "logs/zabkeeper/log"}, // as 0.3.0 left it
		{data: "data", link: "logs/zabkeeper/log", want: "data/log"},
		{data: "data", logs: "data/log", want: "data/log"},
		{data: "data", logs: "data/log/more", want: "data/log"},
		{data: "data", logs: "data/log", link: "../disk", want: "disk"},
		{data: "data", logs: "data/txn", want: "data/txn/zabkeeper/log"},
		{data: "data", logs: "./data/", want: "data/log"},
		{data: "zabkeeper", logs: ".", want: "zabkeeper/log"},
	} {
		dir := t.TempDir()
		s := Settings{Data: filepath.Join(dir, test.data), ZooCfg: true}
		if test.logs != "" {
			s.LogDir = filepath.Join(dir, test.logs)
		}
		log := s.Data + "/log"
		if test.link != "" {
			require.NoError(t, os.Mkdir(dir+"/disk", 0o750))
			require.NoError(t, os.Mkdir(s.Data, 0o750))
			require.NoError(t, os.Symlink(test.link, log))
		}
		for range 2 {
			found, err := open(s)
			require.NoError(t, err, test)
			require.Empty(t, found.Caveats, test)
			require.NoError(t, os.MkdirAll(log, 0o750), test)
			require.NoError(t, os.WriteFile(log+"/x", nil, 0o600), test)
		}
		require.FileExists(t, filepath.Join(dir, test.want, "x"), test)
		found, err := LocateLog(s)
		require.NoError(t, err, test)
		require.Len(t, found.Warnings, 1, test)
		require.Contains(t, found.Warnings[0], "such as x", test)
	}
}

func TestFileWithTheNameOfTheLogDirectory(t *testing.T) {
	s := Settings{Data: t.TempDir()}
	require.NoError(t, os.WriteFile(s.Data+"/log", []byte("text"), 0o600))
	_, err := open(s)
	require.ErrorContains(t, err, "needs the name")
}

// TestLogWithoutItsDataDirectory: the operator has emptied dataDir for a new start, or its disk is not mounted.
func TestLogWithoutItsDataDirectory(t *testing.T) {
	s := Settings{Data: t.TempDir(), LogDir: t.TempDir()}
	own := s.LogDir + "/zabkeeper"
	require.NoError(t, os.MkdirAll(own+"/log", 0o750))
	require.NoError(t, os.WriteFile(own+"/log/log.0000000100000000", nil, 0o600))
	_, err := open(s)
	require.ErrorContains(t, err, "move the content of "+s.LogDir+" aside")
	require.NoError(t, os.RemoveAll(own))
	_, err = open(s)
	require.NoError(t, err, "after following the advice")
}
