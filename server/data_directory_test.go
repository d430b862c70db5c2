package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

func TestLogInItsOwnDirectory(t *testing.T) {
	dir := t.TempDir()
	c := config.Defaults()
	c.Data, c.DataLogDir = filepath.Join(dir, "data"), filepath.Join(dir, "volume")
	lock, err := setUpLog(c)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.Data, "log", "x"), nil, 0o600))
	if _, err := os.Stat(filepath.Join(dir, "volume", "zabkeeper", "log", "x")); err != nil {
		t.Errorf("the log is not in dataLogDir: %v", err)
	}
	if _, err := setUpLog(c); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("a second server with the same log: %v", err)
	}
	require.NoError(t, lock.Close())
	// If the volume is not mounted, an empty log must not replace the real one.
	require.NoError(t, os.Rename(filepath.Join(dir, "volume"), filepath.Join(dir, "away")))
	if _, err := setUpLog(c); err == nil || !strings.Contains(err.Error(), "mount its volume") {
		t.Errorf("without the volume: %v", err)
	}
}

func TestAnExistingLogStaysWhereItIs(t *testing.T) {
	c := config.Defaults()
	c.Data, c.DataLogDir = t.TempDir(), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(c.Data, "log"), 0o750))
	if lock, err := setUpLog(c); lock != nil || err != nil {
		t.Errorf("got %v, %v", lock, err)
	}
	if s, err := os.Lstat(filepath.Join(c.Data, "log")); err != nil || !s.IsDir() {
		t.Errorf("got %v, %v", s, err)
	}
}

func TestFilesOfAnotherUser(t *testing.T) {
	err := withChownAdvice(fmt.Errorf("log: %w", &fs.PathError{Op: "open", Path: "/data/log/log.0", Err: syscall.EACCES}), "/data")
	if want := "give /data to this user with 'chown -R'"; !strings.Contains(err.Error(), want) {
		t.Errorf("%v does not say: %s", err, want)
	}
	if port := errors.New("another reason"); withChownAdvice(port, "/data") != port {
		t.Error("another error is changed")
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
		t.Chdir(t.TempDir())
		c := config.Defaults()
		c.Data, c.DataLogDir = test.data, test.logs
		require.NoError(t, makeAbsolute(c))
		name := filepath.Join(c.Data, "log")
		if test.link != "" {
			require.NoError(t, errors.Join(os.Mkdir("disk", 0o750), os.Mkdir(c.Data, 0o750), os.Symlink(test.link, name)))
		}
		for range 2 {
			lock, err := setUpLog(c)
			if lock != nil {
				err = lock.Close()
			}
			if err := errors.Join(err, os.MkdirAll(name, 0o750), os.WriteFile(name+"/x", nil, 0o600)); err != nil {
				t.Errorf("%+v: %v", test, err)
			}
		}
		if _, err := os.Stat(test.want + "/x"); err != nil {
			t.Errorf("%+v: %v", test, err)
		}
		if !strings.Contains(warnOfSharedLogDir(c).Error(), "such as x") {
			t.Errorf("%+v: no warning about the other file", test)
		}
	}
}

func TestFileWithTheNameOfTheLogDirectory(t *testing.T) {
	c := config.Defaults()
	c.Data = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(c.Data, "log"), []byte("text"), 0o600))
	if _, err := setUpLog(c); err == nil || !strings.Contains(err.Error(), "needs the name") {
		t.Errorf("got %v", err)
	}
}

// A backup job has restored only ZooKeeper's fenced files. An empty cluster must not take the place of the lost one.
func TestOutdatedFilesBootstrapNoCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.MkdirAll("data/version-2", 0o700), os.WriteFile("data/myid", []byte("1"), 0o600),
		os.WriteFile("data/version-2/currentEpoch", (&standin.Disk{Current: 5}).JoinedFile(), 0o600))
	require.NoError(t, err)
	const servers = "dataDir=data\nserver.1=127.0.0.1:2888:3888\nserver.2=127.0.0.2:2888:3888"

	p := resolveZooCfg(t, servers+"\n")
	o := p.nodeOptions(zerolog.Nop())
	if err := p.keepFromBootstrap(&o); err != nil || !o.NoBootstrap {
		t.Errorf("with another voter: got %v, NoBootstrap %t; want it to wait for its cluster", err, o.NoBootstrap)
	}

	p = resolveZooCfg(t, servers+":observer\n")
	o = p.nodeOptions(zerolog.Nop())
	if err := p.keepFromBootstrap(&o); err == nil || !strings.Contains(err.Error(), "no other voter") {
		t.Errorf("as the only voter: got %v, want a refusal", err)
	}
}
